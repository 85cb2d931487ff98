//! Macros for a machine that wraps another one. The caller imports the types that they name.

/// Implements methods of a machine that wraps another one, by calling those of `self.inner`.
#[doc(hidden)]
#[macro_export]
macro_rules! delegate {
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {
        $(fn $name(&self, $($argument: $type),*) -> $result {
            self.inner.$name($($argument),*)
        })*
    };
}

/// Forwards each method of `Machine` that takes no step.
#[doc(hidden)]
#[macro_export]
macro_rules! forward_queries {
    () => {
        $crate::delegate! {
            fn next_call(caller: &Caller) -> Option<(NodeId, Op)>;
            fn choose_call(caller: &Caller, chooser: &mut Chooser) -> Option<(NodeId, Op)>;
        }
        $crate::forward_queries!(except the workload);
    };
    (except the workload) => {
        $crate::delegate! {
            fn layers() -> &Layers;
            fn fault_timer(timer: Timer) -> Option<FaultTimer>;
            fn has_unsynced_files(disk: Disk) -> bool;
            fn lane(msg: Msg) -> Lane;
            fn has_socket(state: Option<State>, msg: Msg) -> bool;
            fn closed_ends(me: NodeId, state: State) -> Vec<(NodeId, Msg)>;
            fn refusal(msg: Msg) -> Option<Msg>;
            fn socket_event(notice: Notice) -> Option<Msg>;
            fn protocol_state(state: State) -> State;
            fn move_nodes(state: State, to: &dyn $crate::world::Model)
                -> Option<(Box<dyn $crate::world::Machine>, State)>;
            fn has_read_clock() -> bool;
            fn judges_by_clock() -> bool;
            fn watch(monitors: Monitors, events: &[Event], node: Option<Running>)
                -> (Monitors, Option<(usize, String)>);
            fn breaks_alone(node: Running) -> Option<usize>;
            fn breaks_together(one: Running, other: Running) -> Option<usize>;
            fn breaks(me: Running, system: &System) -> Option<(usize, Option<NodeId>)>;
            fn holds(property: usize, system: &System) -> bool;
            fn is_owed(property: usize, system: &System) -> bool;
            fn goal_reads_clock(property: usize, system: &System) -> bool;
            fn is_rare(timer: Timer) -> bool;
            fn means_unknown(op: $crate::world::Op, ret: $crate::world::Ret) -> bool;
            fn judge(property: usize, history: &Record) -> HistoryVerdict;
            fn judged(
                property: usize,
                history: &Record,
                second: Option<&SecondJudge>
            ) -> $crate::world::Judged;
            fn linearizations(property: usize, history: &Record)
                -> Option<$crate::world::Linearizations>;
            fn judge_twice(property: usize, history: &Record, second: &SecondJudge)
                -> HistoryVerdict;
            fn show(sort: Sort, number: u32) -> String;
            fn digest(sort: Sort, number: u32) -> u64;
            fn moved(sort: Sort, number: u32, to: &dyn Model) -> u32;
        }
    };
}

/// Forwards each method of `Model` that neither makes a machine nor returns its settings.
#[doc(hidden)]
#[macro_export]
macro_rules! forward_values {
    () => {
        $crate::delegate! {
            fn shown(sort: Sort, number: u32) -> String;
            fn properties_set_aside() -> Vec<&'static str>;
            fn annotations() -> &$crate::world::Annotations;
            fn may_have_read_budgets() -> bool;
            fn is_fair(input: $crate::world::Input) -> bool;
            fn is_random(input: $crate::world::Input) -> bool;
            fn node_roles() -> Vec<Option<String>>;
            fn final_calls() -> usize;
            fn final_call(index: usize) -> Option<FinalCall>;
            fn failure_at_end(property: usize, system: &System) -> Option<String>;
            fn compare(sort: Sort, one: u32, other: u32) -> Ordering;
            fn same_kind(sort: Sort, one: u32, other: u32) -> bool;
            fn renamed(sort: Sort, number: u32, by: &Renaming) -> u32;
            fn retries() -> Retries;
            fn attempt(msg: Msg, ends: [Option<State>; 2]) -> Option<Attempt<Msg>>;
            fn lacks() -> Option<&'static str>;
            fn keeps_states() -> bool;
            fn disagreement() -> Option<String>;
            fn clock_use() -> ClockUse;
            fn depends_on_horizon() -> bool;
            fn is_deployable() -> bool;
            fn write(sort: Sort, number: u32) -> Vec<u8>;
            fn read(sort: Sort, bytes: &[u8]) -> Option<u32>;
            fn msg_types(msg: Msg) -> u64;
            fn disk_types(disk: Disk) -> String;
            fn as_any() -> &dyn Any;
            fn connection_values() -> Option<&dyn Any>;
        }
    };
}
