//! The kinds of ids. Each is a 32-bit number with a type of its own, so that one kind can't be
//! taken for another. Only the packed encodings hold them as raw words.

/// An id: a position in a table, from 0.
pub trait Id: Copy {
    /// The id that a word of a packed encoding holds.
    fn from_word(word: u32) -> Self;

    /// The id as a word of a packed encoding.
    fn word(self) -> u32;
}

/// For tables that mix kinds of ids, and for the search of stateright's actors.
impl Id for u32 {
    #[inline(always)]
    fn from_word(word: u32) -> u32 {
        word
    }

    #[inline(always)]
    fn word(self) -> u32 {
        self
    }
}

macro_rules! ids {
    ($($(#[$doc:meta])* $name:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(transparent)]
        pub struct $name(u32);

        impl Id for $name {
            #[inline(always)]
            fn from_word(word: u32) -> Self {
                $name(word)
            }

            #[inline(always)]
            fn word(self) -> u32 {
                self.0
            }
        }
    )*};
}

ids! {
    /// The id of a value of one part. Each part numbers its values by itself.
    ValueId;
    /// The id of a local state. Each node numbers its local states by itself.
    LocalId;
    /// The id of a message in flight.
    MsgId;
    /// The id of a delta.
    DeltaId;
    /// The id of a guarded transition of a local state.
    GuardedId;
    /// The *pair key* of a node's value: a number that no value of another node has.
    PairKey;
    /// In the symbolic search: what a step changes above a level.
    AboveId;
    /// In the symbolic search: the answers of a prompt server that have yet to arrive in a step.
    AnswersId;
    /// In the symbolic search: a change of the messages between two nodes.
    ChangeId;
    /// In the symbolic search: the values of all parts that are no nodes.
    CommonId;
    /// In the symbolic search: what a step does to the history.
    EditId;
    /// In the symbolic search: a history.
    HistoryId;
    /// In the symbolic search: the common parts and the history.
    KeyId;
    /// In the symbolic search: the label of a step.
    LabelId;
    /// In the symbolic search: a set of steps.
    SelectionId;
    /// In the symbolic search: a map of vectors.
    TransducerId;
}

macro_rules! indexes {
    ($($name:ident),*) => {$(
        impl $name {
            /// Its position in a table.
            #[inline(always)]
            pub const fn index(self) -> usize {
                self.0 as usize
            }
        }
    )*};
}

indexes!(ValueId, LocalId, MsgId, DeltaId, EditId, KeyId);

/// The id of a position in a table.
#[inline(always)]
pub fn id_at<I: Id>(index: usize) -> I {
    debug_assert!(u32::try_from(index).is_ok(), "an id has 32 bits");
    I::from_word(index as u32)
}

impl ValueId {
    /// The value that a part has in the first initial state.
    pub const FIRST: ValueId = ValueId(0);
    /// No value has this id.
    pub const NONE: ValueId = ValueId(u32::MAX);
}

impl MsgId {
    /// No message has this id.
    pub const NONE: MsgId = MsgId(u32::MAX);
}

impl AboveId {
    /// No change.
    pub const NOTHING: AboveId = AboveId(0);
}

impl CommonId {
    /// The common parts of the first initial state.
    pub const FIRST: CommonId = CommonId(0);
}

impl EditId {
    /// No edit has this id.
    pub const NONE: EditId = EditId(u32::MAX);
}

impl KeyId {
    /// The key of the first initial state.
    pub const FIRST: KeyId = KeyId(0);
}

impl TransducerId {
    /// The map that changes nothing.
    pub const IDENTITY: TransducerId = TransducerId(0);
}

impl PairKey {
    /// No value has this key.
    pub const NONE: PairKey = PairKey(u32::MAX);
}

/// What fairness needs to know of a step: 0 for a fault, and else one more than its position in
/// the interner's table of steps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(transparent)]
pub struct StepNumber(u32);

impl StepNumber {
    pub const FAULT: StepNumber = StepNumber(0);
    /// Any step that is no fault, if there are no liveness properties to tell such steps apart.
    pub const NO_FAULT: StepNumber = StepNumber(1);

    /// The number of the step at a position of the interner's table.
    pub fn at(position: u32) -> StepNumber {
        StepNumber(position + 1)
    }

    #[inline(always)]
    pub fn is_fault(self) -> bool {
        self == StepNumber::FAULT
    }

    /// Its position in the interner's table; `None` for a fault.
    #[inline]
    pub fn index(self) -> Option<usize> {
        self.0.checked_sub(1).map(|position| position as usize)
    }

    /// The number that a word of the transition cache holds.
    #[inline(always)]
    pub fn from_word(word: u32) -> StepNumber {
        StepNumber(word)
    }

    /// The number as a word of the transition cache.
    #[inline(always)]
    pub fn word(self) -> u32 {
        self.0
    }
}

/// A set of parts, with one bit for the index of each.
pub type PartSet = u64;

/// A set of nodes, with one bit for the index of each.
pub type NodeSet = u64;
