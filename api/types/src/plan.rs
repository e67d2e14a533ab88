//! The plan of a destructive request.

words! {
    /// What a destructive request does to a machine. `new` has no OS or other data that Muster knows of. With
    /// `keeps_disks`, no disk is erased, whatever is on it.
    pub enum PlannedEffect { New = "new", LosesOs = "loses_os", LosesData = "loses_data", KeepsDisks = "keeps_disks", Skipped = "skipped" }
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
        /// The serials of the disks that it erases. Absent if Muster cannot tell them.
        pub erases?: Option<Vec<String>> = ["S6CKNE0T512345"],
        /// Send this as the parameter `reviewed` to get this plan or none.
        pub digest?: Option<String> = "3f9a1c0b7d2e",
    }
}
