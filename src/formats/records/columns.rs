//! The fields of records in any format. Looking a name up is slow, so it is done once for each
//! *column*: all fields with the same path.

use std::collections::BTreeMap;

use super::decimals::Decimals;
use super::dialect::Remarks;
use super::fields::{Fields, is_same, plain, unit};
use super::proposals::{Advice, AdviceLog, Cause, Detail, Proposal};
use super::roles::{ROLES, Role, words};
use crate::edn::Form;
use crate::field_names::{self, Purpose};
use crate::text::Fault;

/// What is known of the fields with one path.
pub(super) struct Column {
    /// The path, as `--fields` accepts it.
    pub path: String,
    pub parent: Option<usize>,
    /// The name of the column within its parent, as the records write it.
    name: String,
    children: BTreeMap<String, usize>,
    /// The roles that the column can have. Of several fields of a record, the lowest rank gets a
    /// role.
    ranks: Vec<(Role, usize)>,
    /// One bit for each role in `ranks`.
    role_bits: u32,
    /// The values that `--fields` lists for it, each with its role.
    pub declared: Vec<(Role, String)>,
    /// Whether `--fields` gives the role `ok` to the column, or to some of its values.
    pub has_declared_ok: bool,
    /// Whether the column would have results if `--fields` did not name another one for them.
    pub is_displaced_result: bool,
    /// What the column's name says about the outcome of a call. `hint` is the role that the name
    /// suggests.
    pub purpose: Option<Purpose>,
    pub hint: Option<Role>,
    /// The nanoseconds of the unit that `--fields` or its name states for its times.
    pub unit: Option<i128>,
    /// Whether the fields of an object in it are columns, too.
    pub is_nested: bool,
    /// Whether `--fields` names something inside the column, which may be an element of an array.
    pub has_named_part: bool,
    /// The first line on which the column has a value.
    pub first_line: Option<usize>,
    /// Whether the column has had a role, or has said how a call ended.
    pub is_used: bool,
    /// Whether the column has stated the success of some call, or has had a status of HTTP.
    pub states_outcomes: bool,
    /// Whether the column states outcomes for calls of any function, and not only for attempts such
    /// as a `cas`.
    pub states_all_outcomes: bool,
    /// A role that the column may be meant to have, because some record with it lacks that role.
    pub suggestion: Option<Role>,
    /// Whether the column looks like the result of some read.
    pub is_read: bool,
    /// For `result` and the role of its `hint`: how many records fill both it and that role.
    shared: [usize; ROLES.len()],
}

impl Column {
    pub fn can_have(&self, role: Role) -> bool {
        self.role_bits & 1 << role as u32 != 0
    }

    /// Whether an object in this column is only read through its fields. It `has_result` if one of
    /// those can be the result.
    pub fn only_groups(&self, has_result: bool) -> bool {
        let is_outranked = has_result && self.role_bits == 1 << Role::Result as u32;
        self.declared.is_empty() && (is_outranked || self.role_bits == 0 && self.purpose.is_none())
    }

    /// Whether the column's name or `--fields` says that it has statuses, or flags for success.
    pub fn has_statuses(&self) -> bool {
        let is_status = matches!(self.purpose, Some(Purpose::Status | Purpose::Success));
        (is_status || !self.declared.is_empty() || self.can_have(Role::Ok))
            && !self.can_have(Role::Result)
            && !self.is_displaced_result
    }

    /// Whether a cell of the column may say how its call ended, other than by being its result.
    pub fn may_state_outcome(&self) -> bool {
        !matches!(self.purpose, None | Some(Purpose::Result))
            || !self.declared.is_empty()
            || self.can_have(Role::Ok)
            || self.can_have(Role::Exists)
            || self.can_have(Role::Unknown)
    }

    /// A role that the column can have, or else the one that its name suggests.
    pub fn likely_role(&self) -> Option<Role> {
        self.ranks.first().map(|(role, _)| *role).or(self.hint)
    }
}

/// The columns of a history, in order of appearance.
pub(super) struct Columns<'a> {
    pub fields: &'a Fields,
    pub all: Vec<Column>,
    outermost: BTreeMap<String, usize>,
    /// For each position in a record, the last two columns that were there.
    recent: Vec<[usize; 2]>,
    /// For each role the number of records with a value in it.
    filled: [usize; ROLES.len()],
    pub remarks: Remarks,
    pub decimals: Decimals,
    /// Where advice is recorded, unless the reading is only a preview.
    pub advice: Option<&'a AdviceLog>,
}

/// One field of a record.
pub(super) struct Cell {
    pub column: usize,
    pub value: Form,
}

/// The fields of one record.
#[derive(Default)]
pub(super) struct Row {
    pub line: usize,
    pub cells: Vec<Cell>,
    /// The columns whose cell in a table is empty. Some roles read such a cell as `null`.
    pub empty_columns: Vec<usize>,
    /// For each role the index of its cell.
    roles: [Option<usize>; ROLES.len()],
    /// The indices of the cells that have no role.
    without_role: Vec<usize>,
}

/// What takes the records of a file.
pub(super) type RowSink<'a> = &'a mut dyn FnMut(&mut Columns<'_>, &mut Row) -> Result<(), Fault>;

impl Row {
    #[inline]
    pub fn cell(&self, role: Role) -> Option<&Cell> {
        self.roles[role as usize].map(|index| &self.cells[index])
    }

    /// The value for a role, unless it is absent or `null`.
    #[inline]
    pub fn get(&self, role: Role) -> Option<&Form> {
        self.cell(role).map(|cell| &cell.value).filter(|value| !matches!(value, Form::Nil))
    }

    /// Whether the cell of a column has a role.
    pub fn has(&self, role: Role, column: usize) -> bool {
        self.cell(role).is_some_and(|cell| cell.column == column)
    }

    /// Moves a role to the cell of a column, or takes it away.
    pub fn reassign(&mut self, role: Role, column: Option<usize>) {
        let index = self.cells.iter().position(|cell| Some(cell.column) == column);
        self.roles[role as usize] = index;
        self.without_role.retain(|other| Some(*other) != index);
    }

    /// The cells that have no role.
    pub fn others(&self) -> impl Iterator<Item = &Cell> {
        self.without_role.iter().map(|index| &self.cells[*index])
    }
}

impl<'a> Columns<'a> {
    pub fn new(fields: &'a Fields) -> Self {
        Columns {
            fields,
            all: Vec::new(),
            outermost: BTreeMap::new(),
            recent: Vec::new(),
            filled: Default::default(),
            remarks: Remarks::default(),
            decimals: Decimals::default(),
            advice: None,
        }
    }

    /// Advises to give a role to a whole field. Returns the option for the message.
    pub fn advise(&self, cause: Cause, role: Role, path: &str) -> String {
        self.advise_with(cause, role, path, Detail::None)
    }

    /// Like [`Columns::advise`], with values or a unit.
    pub fn advise_with(&self, cause: Cause, role: Role, path: &str, detail: Detail) -> String {
        self.advise_all(cause, vec![Proposal { role, path: path.to_owned(), detail }])
    }

    /// Like [`Columns::advise`], for several fields at once.
    pub fn advise_all(&self, cause: Cause, proposals: Vec<Proposal>) -> String {
        let more = Vec::from_iter(proposals.iter().map(Proposal::to_string)).join(",");
        if let Some(log) = self.advice {
            log.add(Advice { cause, proposals });
        }
        self.fields.extended(&more)
    }

    /// Whether a column is in the object that holds the function of a record.
    pub fn is_input(&self, column: usize, row: &Row) -> bool {
        let input = row.cell(Role::Function).and_then(|cell| self.all[cell.column].parent);
        input.is_some() && self.all[column].parent == input
    }

    /// The column whose values some records would lose if `column` got its role.
    pub fn displaced_by(&self, column: &Column, role: Role) -> Option<&Column> {
        // A field such as `ok` still counts by its name after it has lost its role.
        let is_lost = role != Role::Ok && self.filled[role as usize] > column.shared[role as usize];
        self.all.iter().find(|other| is_lost && other.is_used && other.can_have(role))
    }

    /// The index of the column with this name, in a record or in another column.
    pub fn find(&mut self, parent: Option<usize>, name: &str) -> usize {
        let siblings = parent.map_or(&self.outermost, |parent| &self.all[parent].children);
        if let Some(index) = siblings.get(name) {
            return *index;
        }
        let index = self.all.len();
        self.all.push(self.column(parent, name));
        let siblings = parent.map_or(&mut self.outermost, |parent| &mut self.all[parent].children);
        siblings.insert(name.to_owned(), index);
        index
    }

    /// Like [`Columns::find`], for the cell at a position of a record. This is quick if the
    /// records have few shapes.
    pub fn find_at(&mut self, position: usize, parent: Option<usize>, name: &str) -> usize {
        let is_it = |column: &Column| column.parent == parent && column.name == name;
        let recent = self.recent.get(position).into_iter().flatten();
        if let Some(index) = recent.copied().find(|index| is_it(&self.all[*index])) {
            return index;
        }
        let index = self.find(parent, name);
        match self.recent.get_mut(position) {
            Some(recent) => *recent = [index, recent[0]],
            None => self.recent.push([index; 2]),
        }
        index
    }

    fn column(&self, parent: Option<usize>, name: &str) -> Column {
        let prefix = parent.map(|parent| format!("{}.", self.all[parent].path));
        let path = prefix.unwrap_or_default() + &plain(name);
        let rank = |(role, _, defaults): &(Role, &str, &[&str])| match self.fields.named(*role) {
            Some(mapping) => is_same(&mapping.path, &path).then_some((*role, 0)),
            None => Some((*role, defaults.iter().position(|it| it.eq_ignore_ascii_case(&path))?)),
        };
        let ranks = Vec::from_iter(ROLES.iter().filter_map(rank));
        let mut declared = Vec::new();
        let mut has_named_part = false;
        for mapping in &self.fields.mappings {
            if mapping.lists_values() && is_same(&mapping.path, &path) {
                declared.extend(mapping.details.iter().map(|value| (mapping.role, value.clone())));
            }
            let mut dots = mapping.path.match_indices('.');
            has_named_part |= dots.any(|(dot, _)| is_same(&mapping.path[..dot], &path));
        }
        let leaf = name.rsplit('.').next().unwrap_or(name);
        let purpose = field_names::purpose(leaf);
        let is_output = |role: Role| role == Role::Result && self.fields.named(role).is_none();
        let is_group = parent.is_none()
            && purpose != Some(Purpose::Error)
            && ranks.iter().all(|(role, _)| is_output(*role));
        let times = ranks.iter().filter(|(role, _)| role.is_time());
        let mut units = times.filter_map(|(role, _)| self.fields.named(*role)?.details.first());
        let unit = units.next().or(words(&path).last()).and_then(|name| unit(name));
        let has_declared_ok = self
            .fields
            .mappings
            .iter()
            .any(|mapping| mapping.role == Role::Ok && is_same(&mapping.path, &path));
        let (_, _, results) = ROLES[Role::Result as usize];
        let is_displaced_result = results.iter().any(|name| name.eq_ignore_ascii_case(&path))
            && ranks.iter().all(|(role, _)| *role == Role::Ok);
        Column {
            path,
            parent,
            name: name.to_owned(),
            children: BTreeMap::new(),
            role_bits: ranks.iter().map(|(role, _)| 1 << *role as u32).sum(),
            ranks,
            declared,
            has_declared_ok,
            is_displaced_result,
            purpose,
            hint: Role::suggested_by(leaf),
            unit,
            is_nested: is_group || has_named_part,
            has_named_part,
            first_line: None,
            is_used: false,
            states_outcomes: false,
            states_all_outcomes: false,
            suggestion: None,
            is_read: false,
            shared: Default::default(),
        }
    }

    /// Gives the cells of a complete row their roles.
    pub fn assign_roles(&mut self, row: &mut Row) {
        let mut best = [usize::MAX; ROLES.len()];
        row.roles = Default::default();
        for (index, cell) in row.cells.iter().enumerate() {
            for &(role, rank) in &self.all[cell.column].ranks {
                if rank < best[role as usize] {
                    best[role as usize] = rank;
                    row.roles[role as usize] = Some(index);
                }
            }
        }
        row.without_role.clear();
        for (index, cell) in row.cells.iter().enumerate() {
            let column = &mut self.all[cell.column];
            let mut has_role = false;
            for &(role, _) in &column.ranks {
                if row.roles[role as usize] == Some(index) {
                    has_role = true;
                    self.filled[role as usize] += usize::from(!field_names::is_empty(&cell.value));
                }
            }
            column.is_used |= has_role;
            if !has_role {
                row.without_role.push(index);
            }
        }
        for cell in row.others().filter(|cell| !field_names::is_empty(&cell.value)) {
            let column = &mut self.all[cell.column];
            if column.is_nested && cell.value.is_map() || column.has_named_part {
                continue;
            }
            column.first_line.get_or_insert(row.line);
            for role in column.hint.into_iter().chain([Role::Result]) {
                let is_filled = row.get(role).is_some_and(|value| !field_names::is_empty(value));
                column.shared[role as usize] += usize::from(is_filled);
            }
            let lacking = column.hint.filter(|role| row.get(*role).is_none());
            column.suggestion = column.suggestion.or(lacking);
        }
    }
}
