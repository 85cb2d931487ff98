//! The ids by which a world refers to a protocol's values.

/// What a number refers to. Each sort has its own numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Sort {
    /// A node's state.
    State,
    /// A message.
    Msg,
    /// A timer's name.
    Timer,
    /// The contents of a disk.
    Disk,
    /// An operation that a client calls.
    Op,
    /// The return value of a call.
    Ret,
    /// The states of all monitors together.
    Monitors,
}

/// The number of a value of one sort.
pub trait Numbered: Copy {
    /// The sort.
    const SORT: Sort;

    /// The value with this number.
    fn new(number: u32) -> Self;

    /// Its number.
    fn number(self) -> u32;
}

macro_rules! numbers {
    ($($(#[$doc:meta])* $sort:ident),*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $sort(pub u32);

        impl Numbered for $sort {
            const SORT: Sort = Sort::$sort;

            fn new(number: u32) -> Self {
                $sort(number)
            }

            fn number(self) -> u32 {
                self.0
            }
        }
    )*};
}

numbers! {
    /// The number of a node's state.
    State,
    /// The number of a message.
    Msg,
    /// The number of a timer's name.
    Timer,
    /// The number of a disk's contents.
    Disk,
    /// The number of an operation.
    Op,
    /// The number of a return value.
    Ret,
    /// The number of the states of all monitors together.
    Monitors
}

impl Disk {
    /// The contents of a disk before the first save, for every machine.
    pub const EMPTY: Disk = Disk(0);
}

impl Monitors {
    /// The monitors' states before the first event, for every machine.
    pub const FRESH: Monitors = Monitors(0);
}
