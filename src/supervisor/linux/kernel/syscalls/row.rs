//! A row of the table of system calls, and the functions with which the table is written.

use nix::errno::Errno;

use super::filters::Filter;
use super::notes::Note;
use crate::linux::behaviours::Behaviours;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::disk::DiskCall;
use crate::linux::kernel::namespace::{CopyHandler, NamespaceCall};
use crate::linux::kernel::network::{NetworkCall, SocketHandler};
use crate::linux::kernel::thread::{Action, Syscall};

type Handler = fn(&mut Kernel, &mut Syscall) -> nix::Result<Action>;
/// Reads one of the behaviours.
type Behaviour = fn(&Behaviours) -> bool;

/// What happens to a system call that no device has handled.
#[derive(Clone, Copy)]
pub(super) enum Treatment {
    /// The handler decides the result. The call takes virtual time, and may end a time slice.
    Emulated(Handler),
    /// The handler keeps track of the call, and lets Linux run it. Unless the call has to wait, it
    /// takes no time and causes no switch, as if it were not trapped.
    Tracked(Handler),
    /// The call fails with this error.
    Refused(Errno),
    /// The call fails with `ENOSYS`. A failure of the program soon after may be the supervisor's.
    Unsupported,
    /// Linux runs the call. The thread does not stop, unless a device traps the call.
    Passed,
}

/// A row of the table of system calls, with all that the supervisor does with one call.
#[derive(Clone, Copy)]
pub(super) struct Row {
    pub name: &'static str,
    pub treatment: Treatment,
    /// The arguments with which the call gets its treatment, unless that is `Passed`. With other
    /// arguments, Linux runs the call.
    pub filter: Filter,
    /// The behaviour that the treatment needs, and the treatment with any arguments without it.
    pub earlier: Option<(Behaviour, Treatment)>,
    /// The manual's note on why the call is deterministic, or on its limit.
    pub note: Note,
    /// The arguments with which a network interface traps the call, and what the interface does
    /// with it.
    pub network: Option<(Filter, NetworkCall)>,
    /// The arguments with which a namespace traps the call, and what the namespace does with it.
    pub namespace: Option<(Filter, NamespaceCall)>,
    /// The handler that replaces the treatment on a machine with private files.
    pub private: Option<Handler>,
    /// The arguments with which a machine that holds only copies traps the call, and its handler.
    pub copies: Option<(Filter, CopyHandler)>,
    /// The arguments with which a disk traps the call, and what the call means to the disk.
    pub disk: Option<(Filter, DiskCall)>,
}

const fn row(name: &'static str, treatment: Treatment, note: Note) -> Row {
    let (filter, earlier) = (Filter::Always, None);
    let (network, namespace, private, disk) = (None, None, None, None);
    Row { name, treatment, filter, earlier, note, network, namespace, private, copies: None, disk }
}

pub(super) const fn emulated(name: &'static str, handler: Handler, note: Note) -> Row {
    row(name, Treatment::Emulated(handler), note)
}

pub(super) const fn tracked(name: &'static str, handler: Handler, note: Note) -> Row {
    row(name, Treatment::Tracked(handler), note)
}

pub(super) const fn refused(name: &'static str, error: Errno, note: Note) -> Row {
    row(name, Treatment::Refused(error), note)
}

pub(super) const fn unsupported(name: &'static str) -> Row {
    row(name, Treatment::Unsupported, Note::Unsupported)
}

pub(super) const fn passed(name: &'static str, note: Note) -> Row {
    row(name, Treatment::Passed, note)
}

impl Row {
    /// The treatment of the call under these `behaviours`, and the arguments that get it.
    pub fn under(&self, behaviours: &Behaviours) -> (Treatment, Filter) {
        match self.earlier {
            Some((is_present, earlier)) if !is_present(behaviours) => (earlier, Filter::Always),
            _ => (self.treatment, self.filter),
        }
    }

    /// Gives the call the treatment `earlier` under the rules that lack `behaviour`.
    pub const fn without(self, behaviour: Behaviour, earlier: Treatment) -> Row {
        Row { earlier: Some((behaviour, earlier)), ..self }
    }

    /// What a network interface does with the call. It gets no unsupported call.
    pub fn network_call(&self, behaviours: &Behaviours) -> Option<NetworkCall> {
        let (_, call) = self.network?;
        if matches!(self.under(behaviours).0, Treatment::Unsupported) { None } else { Some(call) }
    }

    /// What the call means to a disk. That gets no unsupported call.
    pub fn disk_call(&self, behaviours: &Behaviours) -> Option<DiskCall> {
        let (_, call) = self.disk?;
        if matches!(self.under(behaviours).0, Treatment::Unsupported) { None } else { Some(call) }
    }

    /// Gives the call to `handler` on a machine with private files, once its paths are translated.
    pub const fn private(self, handler: Handler) -> Row {
        Row { private: Some(handler), ..self }
    }

    /// Shows the call to `handler` first, on a machine that holds only copies of the host's files.
    pub const fn on_copy(self, handler: CopyHandler) -> Row {
        self.on_copy_if(Filter::Always, handler)
    }

    /// Like `on_copy`, but such a machine traps only the calls that `filter` selects.
    pub const fn on_copy_if(self, filter: Filter, handler: CopyHandler) -> Row {
        Row { copies: Some((filter, handler)), ..self }
    }

    /// Restricts the treatment to the calls that `filter` selects.
    pub const fn only(self, filter: Filter) -> Row {
        Row { filter, ..self }
    }

    /// Marks the call as one that creates a socket, which a network interface then does.
    pub const fn creates_socket(self) -> Row {
        Row { network: Some((Filter::Always, NetworkCall::Create)), ..self }
    }

    /// Gives a call whose first argument is an Internet socket to `handler`.
    pub const fn on_socket(self, handler: SocketHandler) -> Row {
        self.on_socket_if(Filter::Always, handler)
    }

    /// Gives a call on an Internet socket to `handler`, if `filter` selects it.
    pub const fn on_socket_if(self, filter: Filter, handler: SocketHandler) -> Row {
        Row { network: Some((filter, NetworkCall::OnSocket(handler))), ..self }
    }

    /// Marks the call's `arguments`, given by their indices, as paths that a namespace translates.
    pub const fn paths(self, arguments: &'static [usize]) -> Row {
        self.in_namespace(Filter::Always, NamespaceCall::Paths(arguments))
    }

    /// Makes a namespace trap the calls that `filter` selects, and treat them as `call`.
    pub const fn in_namespace(self, filter: Filter, call: NamespaceCall) -> Row {
        Row { namespace: Some((filter, call)), ..self }
    }

    /// Makes a disk trap every call of this row, and treat it as `call`.
    pub const fn on_disk(self, call: DiskCall) -> Row {
        self.on_disk_if(Filter::Always, call)
    }

    /// Makes a disk trap the calls that `filter` selects, and treat them as `call`.
    pub const fn on_disk_if(self, filter: Filter, call: DiskCall) -> Row {
        Row { disk: Some((filter, call)), ..self }
    }
}
