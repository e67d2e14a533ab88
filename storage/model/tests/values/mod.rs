//! Values are read as people and devices write them.

mod addresses;
mod ids;
mod loaders;
mod name_order;
mod pools;
mod selectors;
