//! The plan of a destructive request.

words! {
    /// What a destructive request does to a machine. `new` has no OS that Muster knows of.
    pub enum PlannedEffect { New = "new", LosesOs = "loses_os", Skipped = "skipped" }
}

answers! {
    /// One machine in the plan of a destructive request.
    pub struct PlannedMachine {
        /// Its name.
        pub machine: String = "m1",
        /// What the request does to it.
        pub effect: PlannedEffect,
        /// What is on its disk, or why it is skipped.
        pub detail: String = "debian, installed on 2026-10-01",
    }
}
