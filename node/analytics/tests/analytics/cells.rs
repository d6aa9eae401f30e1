//! Tests that cells fold identically however rows are split, merge in any order and round-trip through their encoding.

mod fold;
mod rollups;
mod roll_up_job;
mod sample;
mod uniques;
