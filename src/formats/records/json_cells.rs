//! Parses a record in JSON into cells. The fields of a nested object become cells at once, because
//! building a map of them is slow.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use clojure_reader::edn::Edn;
use serde::Deserializer;
use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};

use super::columns::{Cell, Columns};
use super::roles::Role;
use crate::edn::Form;
use crate::field_names;
use crate::json_lines::{AsEdn, Name, repeated};

/// Collects the fields of a record, or of the object in one of its columns.
pub(super) struct Object<'a, 'b> {
    pub columns: &'a mut Columns<'b>,
    pub cells: &'a mut Vec<Cell>,
    pub parent: Option<usize>,
}

impl Object<'_, '_> {
    /// Adds a cell, and one for each of its parts that is a column.
    fn add(&mut self, column: usize, value: Form) {
        let mut parts = Vec::new();
        if self.columns.all[column].is_nested {
            parts = value.entries().unwrap_or_default();
        }
        if self.columns.all[column].has_named_part
            && let Some(items) = value.items()
        {
            parts = (0..).map(Form::Integer).zip(items.into_owned()).collect();
        }
        self.cells.push(Cell { column, value });
        for (name, part) in parts {
            let inner = self.columns.find_at(self.cells.len(), Some(column), &name.name());
            self.add(inner, part);
        }
    }

    /// Adds the cells of all fields, and returns their names.
    fn add_fields<'de, M: MapAccess<'de>>(
        &mut self,
        mut map: M,
    ) -> Result<Vec<Cow<'de, str>>, M::Error> {
        let mut names = Vec::with_capacity(12);
        while let Some(Name(name)) = map.next_key()? {
            let column = self.columns.find_at(self.cells.len(), self.parent, &name);
            if !self.columns.all[column].is_nested {
                self.cells.push(Cell { column, value: map.next_value::<AsEdn>()?.0 });
            } else if self.parent.is_some() {
                self.add(column, map.next_value::<AsEdn>()?.0);
            } else {
                let inner =
                    Object { columns: self.columns, cells: self.cells, parent: Some(column) };
                if let Some(value) = map.next_value_seed(Nested { inner, column })? {
                    self.add(column, value);
                }
            }
            names.push(name);
        }
        match field_names::repeated(&names) {
            Some(name) => Err(repeated(name)),
            None => Ok(names),
        }
    }
}

impl<'de> Visitor<'de> for Object<'_, '_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<M: MapAccess<'de>>(mut self, map: M) -> Result<(), M::Error> {
        self.add_fields(map).map(drop)
    }
}

/// Adds the cells of an object in a column. Any other value is returned instead.
struct Nested<'a, 'b> {
    inner: Object<'a, 'b>,
    column: usize,
}

impl<'de> DeserializeSeed<'de> for Nested<'_, '_> {
    type Value = Option<Form>;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Option<Form>, D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Nested<'_, '_> {
    type Value = Option<Form>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_map<M: MapAccess<'de>>(self, map: M) -> Result<Option<Form>, M::Error> {
        let Nested { mut inner, column } = self;
        let own = inner.cells.len();
        inner.cells.push(Cell { column, value: Form::Other(Edn::Map(BTreeMap::new())) });
        let names = inner.add_fields(map)?;
        let all = &inner.columns.all;
        let fields =
            inner.cells[own..].iter().filter(|cell| all[cell.column].parent == Some(column));
        let has_result = fields.clone().any(|cell| all[cell.column].can_have(Role::Result));
        if !all[column].only_groups(has_result) {
            let mut entries = BTreeMap::new();
            for (name, cell) in names.iter().zip(fields) {
                let key = name.parse().map_or_else(|_| Edn::key(name.to_string()), Edn::Int);
                if entries.insert(key, cell.value.clone().into()).is_some() {
                    return Err(repeated(name));
                }
            }
            inner.cells[own].value = Form::Other(Edn::Map(entries));
        }
        Ok(None)
    }

    fn visit_unit<E>(self) -> Result<Option<Form>, E> {
        Ok(Some(Form::Nil))
    }

    fn visit_bool<E: de::Error>(self, truth: bool) -> Result<Option<Form>, E> {
        AsEdn::default().visit_bool(truth).map(Some)
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Option<Form>, E> {
        AsEdn::default().visit_i64(number).map(Some)
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Option<Form>, E> {
        AsEdn::default().visit_u64(number).map(Some)
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<Option<Form>, E> {
        AsEdn::default().visit_f64(number).map(Some)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Option<Form>, E> {
        AsEdn::default().visit_str(text).map(Some)
    }

    fn visit_seq<S: SeqAccess<'de>>(self, list: S) -> Result<Option<Form>, S::Error> {
        AsEdn::default().visit_seq(list).map(Some)
    }
}
