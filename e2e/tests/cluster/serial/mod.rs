//! Run one after another, with nothing beside them: they stop the operator, or count all that it does.

mod admission;
mod at_rest;
mod crash;
mod deletions;
mod drift;
mod promises;
mod retention;
mod scaling;
mod secrecy;
