//! Puts all mutants of a file into its text, each behind a switch. Line numbers stay.
//!
//! | change | meaning |
//! |---|---|
//! | `drop` | A statement is left out: a call, an assignment, a `return`. |
//! | `true`, `false` | A condition, guard or filter is forced, or one operand of `&&` or `\|\|`. |
//! | `<`, `<=`, `>`, `>=`, `1 -> 0` | A comparison, or an addition of 1, is off by one. |
//! | `min`, `max` | The other extreme is taken. |
//!
//! Marks, `ctx.has(Bug::..)` and the code that only a seeded bug runs are not mutated.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, ExprBinary, ExprIf, ExprMethodCall, Stmt};

use crate::mutant::Mutant;
use crate::sources::{Function, Source};
use crate::syntax::{binds, is_effect, is_jump, is_mark, without_bugs};

/// The methods whose closure is a condition.
const PREDICATES: [&str; 11] = [
    "all",
    "any",
    "filter",
    "find",
    "is_none_or",
    "is_some_and",
    "position",
    "retain",
    "skip_while",
    "take_if",
    "take_while",
];
/// How many characters of an expression are part of a mutant's name.
const CODE_MAX: usize = 60;
const SWITCH: &str = "::mutants::switch";

/// A file with its mutants.
pub struct Rewritten {
    pub text: String,
    pub mutants: Vec<Mutant>,
}

/// Mutates some functions of a file. The mutants get the numbers after `base`. Those whose keys are
/// in `omitted` are left out.
pub fn rewrite<'a>(
    source: &Source,
    functions: impl IntoIterator<Item = &'a Function<'a>>,
    base: usize,
    omitted: &BTreeSet<String>,
) -> Rewritten {
    let mut rewriter = Rewriter {
        source,
        omitted,
        function: String::new(),
        last_number: base,
        repetitions: BTreeMap::new(),
        mutants: Vec::new(),
        edits: Vec::new(),
    };
    for function in functions {
        rewriter.function = function.name.clone();
        let is_unit = matches!(function.signature.output, syn::ReturnType::Default);
        rewriter.block(function.body, is_unit);
    }
    // The sort is stable, so edits at one position stay in the order in which they nest.
    rewriter.edits.sort_by_key(|edit| edit.range.start);
    let (mut text, mut copied) = (String::new(), 0);
    for edit in rewriter.edits {
        text.extend([&source.text[copied..edit.range.start], &edit.text]);
        copied = edit.range.end;
    }
    text += &source.text[copied..];
    text += &format!("use {SWITCH}::{{Extremes as _, Pair as _}};\n");
    Rewritten { text, mutants: rewriter.mutants }
}

/// A replacement of some bytes of the source.
struct Edit {
    range: Range<usize>,
    text: String,
}

/// The text that goes before and after an expression.
struct Wrapper {
    before: String,
    after: &'static str,
}

struct Rewriter<'a> {
    source: &'a Source,
    omitted: &'a BTreeSet<String>,
    /// The name of the function that is being rewritten.
    function: String,
    last_number: usize,
    /// How often each name of a mutant has occurred.
    repetitions: BTreeMap<String, usize>,
    mutants: Vec<Mutant>,
    edits: Vec<Edit>,
}

impl Rewriter<'_> {
    fn text_of(&self, expression: &Expr) -> &str {
        &self.source.text[expression.span().byte_range()]
    }

    /// Registers a mutant, and returns its number unless it is omitted.
    fn add(&mut self, expression: &Expr, change: &str) -> Option<usize> {
        self.last_number += 1;
        let words = Vec::from_iter(self.text_of(expression).split_whitespace());
        let code: String = words.join(" ").chars().take(CODE_MAX).collect();
        let mut name = format!("{} [{change}] {}", self.function, code.trim_end());
        let repetitions = self.repetitions.entry(name.clone()).or_default();
        *repetitions += 1;
        if *repetitions > 1 {
            name += &format!(" #{repetitions}");
        }
        let lines = expression.span().start().line..=expression.span().end().line;
        let mutant =
            Mutant { number: self.last_number, file: self.source.path.clone(), lines, name };
        if self.omitted.contains(&mutant.key()) {
            return None;
        }
        self.mutants.push(mutant);
        Some(self.last_number)
    }

    fn replace(&mut self, range: Range<usize>, text: &str) {
        self.edits.push(Edit { range, text: text.to_owned() });
    }

    /// Wraps an expression, whose inside `inner` rewrites.
    fn wrap(&mut self, expression: &Expr, wrapper: Option<Wrapper>, inner: impl FnOnce(&mut Self)) {
        let Some(Wrapper { before, after }) = wrapper else { return inner(self) };
        let Range { start, end } = expression.span().byte_range();
        self.replace(start..start, &before);
        inner(self);
        self.replace(end..end, after);
    }

    fn forced(&mut self, condition: &Expr, value: bool) -> Option<Wrapper> {
        let number = self.add(condition, &value.to_string())?;
        Some(Wrapper { before: format!("{SWITCH}::force({number}, {value}, "), after: ")" })
    }

    /// Forces a condition to each of `values`. An operand of `&&` becomes true and an operand of
    /// `||` false, so that each part of a condition is left out once.
    fn condition(&mut self, condition: &Expr, values: &[bool]) {
        if without_bugs(condition).is_some() {
            return;
        }
        match (condition, values) {
            (Expr::Paren(inner), _) => self.condition(&inner.expr, values),
            (Expr::Let(binding), _) => self.visit_expr(&binding.expr),
            (Expr::Binary(binary), _) if matches!(binary.op, BinOp::And(_) | BinOp::Or(_)) => {
                let neutral = matches!(binary.op, BinOp::And(_));
                let forces_whole = values.contains(&!neutral) && !binds(condition);
                let wrapper = if forces_whole { self.forced(condition, !neutral) } else { None };
                self.wrap(condition, wrapper, |this| {
                    this.condition(&binary.left, &[neutral]);
                    this.condition(&binary.right, &[neutral]);
                });
            }
            (_, [value, others @ ..]) => {
                let wrapper = self.forced(condition, *value);
                self.wrap(condition, wrapper, |this| this.condition(condition, others));
            }
            (Expr::Binary(binary), []) => self.comparison(condition, binary),
            (_, []) => self.visit_expr(condition),
        }
    }

    fn comparison(&mut self, expression: &Expr, binary: &ExprBinary) {
        let (switch, change) = match binary.op {
            BinOp::Lt(_) => ("lt", "<="),
            BinOp::Le(_) => ("le", "<"),
            BinOp::Gt(_) => ("gt", ">="),
            BinOp::Ge(_) => ("ge", ">"),
            _ => return visit::visit_expr_binary(self, binary),
        };
        let Some(number) = self.add(expression, change) else {
            return visit::visit_expr_binary(self, binary);
        };
        let wrapper = Wrapper { before: format!("{SWITCH}::{switch}({number}, &("), after: "))" };
        self.wrap(expression, Some(wrapper), |this| {
            this.visit_expr(&binary.left);
            this.replace(binary.op.span().byte_range(), "), &(");
            this.visit_expr(&binary.right);
        });
    }

    /// Rewrites a block. `is_unit` says that its value is known to be `()`.
    fn block(&mut self, block: &Block, is_unit: bool) {
        for (index, statement) in block.stmts.iter().enumerate() {
            let is_last = index + 1 == block.stmts.len();
            // `let x;` needs the assignment that follows it.
            let initializes =
                matches!(&block.stmts[..index], [.., Stmt::Local(local)] if local.init.is_none());
            match statement {
                _ if is_mark(statement) => {}
                Stmt::Expr(jump, _) if is_jump(jump) && !is_unit => self.visit_expr(jump),
                Stmt::Expr(expression, semicolon) => {
                    let is_discarded = semicolon.is_some() || !is_last || is_unit;
                    self.value(expression, is_discarded && !initializes);
                }
                Stmt::Local(local) => {
                    local.init.iter().for_each(|init| self.visit_expr(&init.expr))
                }
                Stmt::Item(_) | Stmt::Macro(_) => {}
            }
        }
    }

    /// Rewrites an expression. `is_unit` says that its value is `()` or is discarded.
    fn value(&mut self, expression: &Expr, is_unit: bool) {
        match expression {
            Expr::Block(inner) => self.block(&inner.block, is_unit),
            Expr::If(branch) => self.branch(branch, is_unit),
            Expr::Match(cases) => {
                self.visit_expr(&cases.expr);
                for arm in &cases.arms {
                    if let syn::Pat::Guard(syn::PatGuard { guard, .. }) = &arm.pat {
                        if without_bugs(guard) == Some(false) {
                            continue;
                        }
                        self.condition(guard, &[true, false]);
                    }
                    self.value(&arm.body, is_unit);
                }
            }
            _ if is_unit && is_effect(expression) => {
                let wrapper = self.add(expression, "drop").map(|number| Wrapper {
                    before: format!("if !{SWITCH}::on({number}) {{ "),
                    after: "; }",
                });
                self.wrap(expression, wrapper, |this| this.visit_expr(expression));
            }
            _ => self.visit_expr(expression),
        }
    }

    fn branch(&mut self, branch: &ExprIf, is_unit: bool) {
        // With one effect and no `else`, a false condition is the same mutant as a dropped effect.
        let statements = branch.then_branch.stmts.iter();
        let statements = Vec::from_iter(statements.filter(|statement| !is_mark(statement)));
        let has_one_effect = matches!(statements[..], [Stmt::Expr(only, _)] if is_effect(only));
        let has_else = branch.else_branch.is_some();
        let values: &[bool] = if has_one_effect && !has_else { &[true] } else { &[true, false] };
        self.condition(&branch.cond, values);
        let known = without_bugs(&branch.cond);
        if known != Some(false) {
            self.block(&branch.then_branch, is_unit || !has_else);
        }
        if let Some((_, otherwise)) = &branch.else_branch
            && known != Some(true)
        {
            self.value(otherwise, is_unit);
        }
    }

    fn method_call(&mut self, expression: &Expr, call: &ExprMethodCall) {
        let method = call.method.to_string();
        if method == "mark" || without_bugs(expression).is_some() {
            return;
        }
        self.visit_expr(&call.receiver);
        let other_extreme = match method.as_str() {
            "min" | "min_by_key" => Some("max"),
            "max" | "max_by_key" => Some("min"),
            _ => None,
        };
        if let Some(number) = other_extreme.and_then(|change| self.add(expression, change)) {
            let suffix = if call.args.is_empty() { "_of" } else { "" };
            self.replace(call.method.span().byte_range(), &format!("switched_{method}{suffix}"));
            let arguments = call.paren_token.span.open().byte_range().end;
            self.replace(arguments..arguments, &format!("{number}, "));
        }
        for argument in &call.args {
            match argument {
                Expr::Closure(closure) if PREDICATES.contains(&method.as_str()) => {
                    self.condition(&closure.body, &[true, false]);
                }
                _ => self.visit_expr(argument),
            }
        }
    }

    fn binary(&mut self, expression: &Expr, binary: &ExprBinary) {
        use BinOp::{Add, And, Eq, Ge, Gt, Le, Lt, Ne, Or, Sub};
        match binary.op {
            And(_) | Or(_) | Eq(_) | Ne(_) | Lt(_) | Le(_) | Gt(_) | Ge(_) => {
                self.condition(expression, &[true, false]);
            }
            Add(_) | Sub(_) if self.text_of(&binary.right) == "1" => {
                self.visit_expr(&binary.left);
                let wrapper = self.add(expression, "1 -> 0").map(|number| Wrapper {
                    before: format!("(if {SWITCH}::on({number}) {{ 0 }} else {{ "),
                    after: " })",
                });
                self.wrap(&binary.right, wrapper, |_| {});
            }
            _ => visit::visit_expr_binary(self, binary),
        }
    }
}

impl Visit<'_> for Rewriter<'_> {
    fn visit_expr(&mut self, expression: &Expr) {
        match expression {
            Expr::Block(_) | Expr::If(_) | Expr::Match(_) => self.value(expression, false),
            Expr::Async(inner) => self.block(&inner.block, false),
            Expr::MethodCall(call) => self.method_call(expression, call),
            Expr::Binary(binary) => self.binary(expression, binary),
            Expr::While(repeat) => {
                self.condition(&repeat.cond, &[false]);
                self.block(&repeat.body, true);
            }
            Expr::ForLoop(repeat) => {
                self.visit_expr(&repeat.expr);
                self.block(&repeat.body, true);
            }
            Expr::Loop(repeat) => self.block(&repeat.body, true),
            // These must stay constant.
            Expr::Const(_) | Expr::Repeat(_) => {}
            _ => visit::visit_expr(self, expression),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::protocol_functions;

    fn rewritten(body: &str, omitted: &[&str]) -> Rewritten {
        let text = format!("fn step(ctx: &mut Context) {{\n{body}\n}}\n");
        let sources = [Source::parse("lock.rs".into(), text).unwrap()];
        let omitted = omitted.iter().map(|key| key.to_string()).collect();
        let rewritten = rewrite(&sources[0], &protocol_functions(&sources), 0, &omitted);
        syn::parse_file(&rewritten.text).expect("the mutated file parses");
        assert_eq!(rewritten.text.lines().count(), sources[0].text.lines().count() + 1);
        rewritten
    }

    fn names(body: &str) -> Vec<String> {
        let mutants = rewritten(body, &[]).mutants;
        mutants.iter().map(|mutant| mutant.name.replace("step ", "")).collect()
    }

    #[test]
    fn each_part_of_a_condition_is_left_out_once() {
        let expected = [
            "[false] a < b && c",
            "[true] a < b",
            "[<=] a < b",
            "[true] c",
            "[drop] ctx.sync()",
            "[drop] ctx.sync() #2",
        ];
        assert_eq!(names("if a < b && c {\nctx.sync();\nctx.sync();\n}"), expected);
    }

    #[test]
    fn extremes_and_increments_are_mutated() {
        assert_eq!(names("let x = a.max(b + 1);"), ["[min] a.max(b + 1)", "[1 -> 0] b + 1"]);
    }

    #[test]
    fn marks_and_seeded_bugs_are_left_alone() {
        let body =
            "if ctx.has(Bug::Lost) && a { lose() } else { keep() }\nif b { ctx.mark(M, 1); }";
        assert_eq!(names(body), ["[drop] keep()"]);
    }

    #[test]
    fn an_omitted_mutant_changes_no_other_number() {
        let rewritten = rewritten("a();\nb();", &["lock.rs step [drop] a()"]);
        assert!(rewritten.text.contains("\na();\nif !::mutants::switch::on(2) { b(); };\n"));
        assert_eq!(rewritten.mutants.len(), 1);
    }
}
