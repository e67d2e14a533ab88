//! Values are read as people and devices write them.

mod addresses;
mod ids;
mod loaders;
mod pools;
mod selectors;
