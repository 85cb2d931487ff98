//! The evidence for each fault that a row of `models/README.md` says it survives:
//! `reports/claims.md`.

pub mod claim;
pub mod experiment;
mod reasons;
pub mod report;
mod search;
