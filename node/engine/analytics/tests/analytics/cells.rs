//! Tests that cells fold identically however rows are split, merge in any order and round-trip through their encoding.

mod fold;
mod roll_up_job;
mod rollups;
mod sample;
mod uniques;
