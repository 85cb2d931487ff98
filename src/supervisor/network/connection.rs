//! One end of a TCP connection. It retransmits by go-back-N.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::ops::Range;

use super::options::Options;
use super::packet::{Error, Packet, Payload, Segment};
use crate::time::{MILLISECOND, SECOND, Time};

const SEGMENT_MAX: u64 = 32 << 10;
/// How much a server's initial sequence number grows in each nanosecond. That is faster than data
/// is sent.
const SEQUENCE_RATE: u64 = 1 << 12;
/// The nanoseconds, 26 days, after which initial sequence numbers begin again, so that none
/// overflows.
const SEQUENCE_PERIOD: u64 = 1 << 51;
/// The first timeout of a SYN. By default, a SYN is repeated after 1, 2, 3, 4, 5, 7, 11, 19, 35 and
/// 67 seconds, and `connect` fails after 131.
const SYN_TIMEOUT: Time = SECOND;
pub(crate) const SYN_RETRIES: u32 = 6;
const SYN_ACK_RETRIES: u32 = 5;
/// The number of retransmissions of a SYN after which its timeout does not double, and which don't
/// count towards its retries: `tcp_syn_linear_timeouts`, since Linux 6.5.
const SYN_LINEAR_TIMEOUTS: u32 = 4;
/// The size with which a tuned send buffer begins, on Ethernet.
const TUNED_BUFFER_MIN: usize = 87_040;
/// The largest tuned send buffer, as in Linux's `tcp_wmem`. On the loopback device, whose segments
/// are large, a buffer has about this size from the start.
const TUNED_BUFFER_MAX: usize = 4 << 20;
/// The time by which the first retransmission timeout of data exceeds the round trip of the
/// handshake.
const TIMEOUT_MIN: Time = MILLISECOND.times(200);
const TIMEOUT_MAX: Time = SECOND.times(120);
const RETRIES: u32 = 15;
/// How long a closed socket waits for its peer's FIN.
const FIN_TIMEOUT: Time = SECOND.times(60);

/// The state of a connection. RFC 9293 (section 3.3.2) has eleven: LISTEN is a kind of socket here,
/// and TIME-WAIT does not exist.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    /// SYN-SENT: a client has sent its SYN, and waits for the answer.
    SynSent,
    /// SYN-RECEIVED: a server has answered a SYN, and waits for the acknowledgement.
    SynReceived,
    /// The handshake is complete, and not both directions have ended. Flags tell the states apart:
    ///
    /// | `sender.is_shut` | `sender.is_fin_acknowledged` | `receiver.has_fin` | RFC 9293 |
    /// |---|---|---|---|
    /// | no | no | no | ESTABLISHED |
    /// | no | no | yes | CLOSE-WAIT |
    /// | yes | no | no | FIN-WAIT-1 |
    /// | yes | yes | no | FIN-WAIT-2 |
    /// | yes | no | yes | CLOSING, or LAST-ACK |
    Established,
    /// CLOSED: both directions have ended, or the connection was reset or has timed out.
    Closed,
}

/// What a connection needs of its stack and its socket: the time, the options, and the queue for
/// outgoing packets.
pub(super) struct Context<'a> {
    pub now: Time,
    pub options: &'a Options,
    pub output: &'a mut VecDeque<Packet>,
}

/// The sending half of a connection.
#[derive(Default)]
struct Sender {
    /// The written bytes that the peer has not acknowledged, from the sequence number `start` on.
    buffer: VecDeque<u8>,
    /// The sequence number of the first unacknowledged byte.
    start: u64,
    /// The sequence number that is sent next.
    next: u64,
    /// The sequence number up to which the peer allows this end to send.
    window: u64,
    /// The size of the send buffer, unless the program has chosen one.
    tuned_buffer: usize,
    /// The number of bytes at the end of `buffer` that `TCP_CORK` holds back.
    corked: usize,
    /// Whether the program has shut down writing, so that a FIN follows the data.
    is_shut: bool,
    is_fin_acknowledged: bool,
}

/// The receiving half of a connection.
#[derive(Default)]
struct Receiver {
    /// The received bytes that the program has not read, up to the sequence number `end`.
    buffer: VecDeque<u8>,
    /// The sequence number after the last byte that has arrived in order.
    end: u64,
    /// The sequence number up to which the peer was last allowed to send.
    window: u64,
    /// Whether the peer's FIN has arrived.
    has_fin: bool,
    /// Whether the program has shut down reading.
    is_shut: bool,
}

/// The retransmission timer of a connection, which also sends the probes of a zero window.
#[derive(Clone, Copy)]
struct Retransmission {
    /// The time since which the connection has made no progress.
    since: Time,
    /// The time at which the timer was armed, or last expired.
    last: Time,
    /// The time from `last` to the next expiration. It doubles with each retry.
    timeout: Time,
    retries: u32,
}

impl Retransmission {
    /// Whether a handshake in `state` ends at an expiration at the time `now`, as in Linux's
    /// `tcp_write_timeout`.
    fn ends_handshake(&self, state: State, now: Time, options: &Options) -> bool {
        if state == State::SynReceived {
            return self.retries >= options.syn_retries.unwrap_or(SYN_ACK_RETRIES);
        }
        let retries = options.syn_retries.unwrap_or(SYN_RETRIES);
        // The limit is the time that so many retries would take if each timeout doubled.
        let doubled = |timeout: &Time| Some(TIMEOUT_MAX.min(timeout.times(2)));
        let timeouts = std::iter::successors(Some(SYN_TIMEOUT), doubled).take(retries as usize + 1);
        let limit = timeouts.fold(Time::ZERO, |sum, timeout| sum + timeout);
        self.retries >= retries + SYN_LINEAR_TIMEOUTS
            || options.user_timeout.is_none() && now - self.since >= limit
    }

    /// Whether a connection in `state` has used up its retries, at an expiration at the time `now`.
    fn is_exhausted(&self, state: State, now: Time, options: &Options) -> bool {
        match (state, options.follows_linux) {
            (State::Established, true) => self.retries >= RETRIES && options.user_timeout.is_none(),
            (State::Established, false) => self.retries == RETRIES,
            (_, true) => self.ends_handshake(state, now, options),
            (_, false) => self.retries == SYN_RETRIES,
        }
    }
}

/// A copy of the bytes of `buffer` in `range`. To make a large buffer contiguous would move it all.
fn copy_of(buffer: &VecDeque<u8>, range: Range<usize>) -> Vec<u8> {
    let (front, back) = buffer.as_slices();
    let in_front = range.start.min(front.len())..range.end.min(front.len());
    let in_back = range.start - in_front.start..range.end - in_front.end;
    [&front[in_front], &back[in_back]].concat()
}

/// One end of a TCP connection.
pub(super) struct Connection {
    pub local: SocketAddr,
    pub peer: SocketAddr,
    /// The time at which the client began the connection. It tells the connection from earlier ones
    /// between the same ports.
    pub epoch: u64,
    pub state: State,
    /// The error that has ended the connection, until a call reports it.
    pub error: Option<Error>,
    /// Whether the program has closed its socket.
    is_orphan: bool,
    sender: Sender,
    receiver: Receiver,
    retransmission: Option<Retransmission>,
    /// The round-trip time, as measured in the handshake.
    pub round_trip: Time,
    /// The time at which the last segment arrived, or the program closed its socket.
    last_heard: Time,
    /// The number of keep-alive probes that were sent since the last segment arrived.
    keep_alives: u32,
    last_keep_alive: Time,
}

impl Connection {
    /// Creates a connection in `state`, and sends its SYN, or its answer to the peer's SYN.
    pub fn open(
        [local, peer]: [SocketAddr; 2],
        epoch: u64,
        state: State,
        context: &mut Context<'_>,
    ) -> Self {
        let mut connection = Self {
            local,
            peer,
            epoch,
            state,
            error: None,
            is_orphan: false,
            sender: Sender::default(),
            receiver: Receiver::default(),
            retransmission: None,
            round_trip: Time::ZERO,
            last_heard: context.now,
            keep_alives: 0,
            last_keep_alive: Time::ZERO,
        };
        connection.sender.tuned_buffer =
            if connection.is_within_machine() { TUNED_BUFFER_MAX } else { TUNED_BUFFER_MIN };
        if state == State::SynReceived {
            connection.sender.start =
                context.now.unsigned_nanos() % SEQUENCE_PERIOD * SEQUENCE_RATE;
            connection.sender.next = connection.sender.start;
        }
        connection.arm(SYN_TIMEOUT, context.now);
        connection.send_handshake(context);
        connection
    }

    fn is_within_machine(&self) -> bool {
        let ends = [self.local.ip(), self.peer.ip()];
        ends[0] == ends[1] || ends.iter().any(|address| address.is_loopback())
    }

    /// The most bytes of data in a segment, as `TCP_MAXSEG` reports them.
    pub fn segment_size(&self) -> usize {
        if self.is_within_machine() { SEGMENT_MAX as usize } else { super::SEGMENT_SIZE }
    }

    /// The size of the send buffer.
    pub fn send_buffer(&self, options: &Options) -> usize {
        if options.tunes_send_buffer && self.state != State::SynSent {
            self.sender.tuned_buffer
        } else {
            options.send_buffer
        }
    }

    pub fn unread(&self) -> usize {
        self.receiver.buffer.len()
    }

    /// A number that grows whenever bytes arrive.
    pub fn arrived(&self) -> u64 {
        self.receiver.end
    }

    pub fn unacknowledged(&self) -> usize {
        self.sender.buffer.len()
    }

    pub fn is_read_shut(&self) -> bool {
        self.receiver.has_fin || self.receiver.is_shut || self.state == State::Closed
    }

    pub fn is_write_shut(&self) -> bool {
        self.sender.is_shut || self.state == State::Closed
    }

    /// Whether the socket is writable. As on Linux, a writer is woken when a third of the send
    /// buffer is free.
    pub fn has_room(&self, options: &Options) -> bool {
        self.state == State::Established
            && 3 * self.unacknowledged() <= 2 * self.send_buffer(options)
    }

    fn emit(&self, segment: Segment, context: &mut Context<'_>) {
        let payload = Payload::Tcp { epoch: self.epoch, segment };
        context.output.push_back(Packet { from: self.local, to: self.peer, payload });
    }

    fn window(&self, options: &Options) -> u64 {
        let room = options.receive_buffer.saturating_sub(self.unread());
        self.receiver.window.max(self.receiver.end + room as u64)
    }

    fn send_handshake(&mut self, context: &mut Context<'_>) {
        let window = self.window(context.options);
        self.receiver.window = window;
        match self.state {
            State::SynSent => self.emit(Segment::Syn { window }, context),
            _ => self.emit(Segment::SynAck { sequence: self.sender.start, window }, context),
        }
    }

    fn send_data(&mut self, bytes: Vec<u8>, fin: bool, context: &mut Context<'_>) {
        let (sequence, window) = (self.sender.next, self.window(context.options));
        let ack = self.receiver.end + u64::from(self.receiver.has_fin);
        self.sender.next += bytes.len() as u64 + u64::from(fin);
        self.receiver.window = window;
        self.emit(Segment::Data { sequence, bytes, fin, ack, window }, context);
    }

    fn acknowledge(&mut self, context: &mut Context<'_>) {
        self.send_data(Vec::new(), false, context);
    }

    fn arm(&mut self, timeout: Time, now: Time) {
        self.retransmission.get_or_insert(Retransmission {
            since: now,
            last: now,
            timeout,
            retries: 0,
        });
    }

    /// Sends the buffered data that the peer's window allows, and the FIN if that is due.
    fn transmit(&mut self, context: &mut Context<'_>) {
        if self.state != State::Established {
            return;
        }
        let end = self.sender.start + (self.unacknowledged() - self.sender.corked) as u64;
        while self.sender.next < end.min(self.sender.window) {
            let Sender { start, next, window, .. } = self.sender;
            let length = SEGMENT_MAX.min(end.min(window) - next) as usize;
            let offset = (next - start) as usize;
            let bytes = copy_of(&self.sender.buffer, offset..offset + length);
            self.send_data(bytes, false, context);
        }
        let awaits_fin = self.sender.is_shut && !self.sender.is_fin_acknowledged;
        if awaits_fin && self.sender.next == end {
            self.send_data(Vec::new(), true, context);
        }
        if awaits_fin || self.unacknowledged() > 0 {
            self.arm(TIMEOUT_MIN + self.round_trip, context.now);
        }
        self.assert_invariants();
    }

    /// Sends the bytes that `TCP_CORK` has held back.
    pub fn push(&mut self, context: &mut Context<'_>) {
        self.sender.corked = 0;
        self.transmit(context);
    }

    fn end(&mut self, error: Option<Error>) {
        (self.state, self.error, self.retransmission) = (State::Closed, error, None);
        self.sender.buffer = VecDeque::new();
        self.sender.corked = 0;
    }

    pub fn abort(&mut self, error: Option<Error>, context: &mut Context<'_>) {
        if self.state != State::Closed {
            self.emit(Segment::Reset, context);
            self.end(error);
        }
    }

    fn establish(&mut self, now: Time) {
        self.state = State::Established;
        self.round_trip =
            self.retransmission.take().map_or(Time::ZERO, |handshake| now - handshake.last);
    }

    /// Panics unless the sequence numbers are consistent. A FIN takes one, and needs no window.
    fn assert_invariants(&self) {
        if self.state == State::Closed {
            return assert!(self.retransmission.is_none(), "a closed connection has a timer");
        }
        let Sender { start, next, window, is_shut, is_fin_acknowledged, .. } = self.sender;
        let (end, fin) = (start + self.unacknowledged() as u64, u64::from(is_shut));
        assert!(start <= next, "unsent bytes count as acknowledged");
        assert!(next <= end + fin, "more is sent than was written");
        assert!(next <= window.max(start) + fin, "more is sent than the peer's window allows");
        assert!(!is_fin_acknowledged || is_shut && start == end, "a FIN is acknowledged too early");
        assert!(self.receiver.end <= self.receiver.window, "more has arrived than was allowed");
    }

    /// Handles an arriving segment, as in section 3.10.7 of RFC 9293.
    pub fn take_segment(&mut self, segment: Segment, context: &mut Context<'_>) {
        (self.last_heard, self.keep_alives) = (context.now, 0);
        match (segment, self.state) {
            // The errors are those of Linux's `tcp_reset`, which gives `EPIPE` in CLOSE-WAIT.
            (Segment::Reset, State::SynSent) => self.end(Some(Error::ConnectionRefused)),
            (Segment::Reset, _) if !self.receiver.has_fin => self.end(Some(Error::ConnectionReset)),
            // The peer has got everything, and only its last acknowledgement was lost.
            (Segment::Reset, _) if self.sender.is_shut && self.unacknowledged() == 0 => {
                self.end(None);
            }
            (Segment::Reset, _) if self.sender.is_shut => self.end(Some(Error::ConnectionReset)),
            (Segment::Reset, _) => self.end(Some(Error::BrokenPipe)),
            // The peer has retransmitted its SYN, so the answer was lost.
            (Segment::Syn { .. }, State::SynReceived) => self.send_handshake(context),
            // Section 3.10.7.4: in SYN-RECEIVED, an unacceptable acknowledgement gets a reset.
            (Segment::Data { ack, .. }, State::SynReceived) if ack != self.sender.start => {
                self.abort(None, context);
            }
            // Section 3.10.7.3: the SYN is acknowledged.
            (Segment::SynAck { sequence, window }, State::SynSent) => {
                self.receiver.end = sequence;
                self.receiver.window += sequence;
                self.establish(context.now);
                self.sender.window = window;
                self.acknowledge(context);
            }
            // Section 3.10.7.4: a segment outside the window only gets an acknowledgement.
            (Segment::SynAck { .. } | Segment::Probe, State::Established) => {
                self.acknowledge(context);
            }
            // Section 3.10.7.4: first the acknowledgement, then the text, and then the FIN.
            (
                Segment::Data { sequence, bytes, fin, ack, window },
                State::SynReceived | State::Established,
            ) => {
                if self.state == State::SynReceived {
                    self.establish(context.now);
                }
                self.take_acknowledgement(ack, window);
                if fin || !bytes.is_empty() {
                    self.take_data(sequence, &bytes, fin, context);
                }
                self.transmit(context);
                if self.state == State::Established
                    && self.receiver.has_fin
                    && self.sender.is_fin_acknowledged
                {
                    self.end(None);
                }
            }
            _ => {}
        }
        self.assert_invariants();
    }

    fn take_acknowledgement(&mut self, ack: u64, window: u64) {
        let sender = &mut self.sender;
        let was_blocked = sender.window <= sender.start;
        let count = (ack.saturating_sub(sender.start) as usize).min(sender.buffer.len());
        // Linux keeps twice its congestion window, which grows only while a writer fills it.
        if 2 * sender.buffer.len() >= sender.tuned_buffer {
            sender.tuned_buffer = TUNED_BUFFER_MAX.min(sender.tuned_buffer + 2 * count);
        }
        sender.buffer.drain(..count);
        sender.start += count as u64;
        sender.next = sender.next.max(ack);
        sender.is_fin_acknowledged |= ack > sender.start;
        let has_opened = was_blocked && window > sender.window;
        sender.window = sender.window.max(window);
        if count > 0 || has_opened || sender.is_fin_acknowledged {
            self.retransmission = None;
        } else if let Some(probing) = self.retransmission.as_mut().filter(|_| was_blocked) {
            // A peer that answers the probes of its zero window may keep it shut for ever.
            probing.retries = 0;
        }
    }

    fn take_data(&mut self, sequence: u64, bytes: &[u8], fin: bool, context: &mut Context<'_>) {
        let receiver = &mut self.receiver;
        let known = receiver.end.checked_sub(sequence);
        if let Some(new) = known.and_then(|known| bytes.get(known as usize..)) {
            if !new.is_empty() && receiver.is_shut && self.sender.is_shut {
                return self.abort(Some(Error::ConnectionReset), context);
            }
            receiver.buffer.extend(new);
            receiver.end += new.len() as u64;
            receiver.has_fin |= fin;
        }
        self.acknowledge(context);
    }

    /// The time at which [`expire`](Self::expire) is to be called, if the connection has a timeout.
    pub fn timer(&self, options: &Options) -> Option<Time> {
        if let Some(Retransmission { since, last, timeout, .. }) = self.retransmission {
            let limit = options.user_timeout.map_or(Time::MAX, |limit| since + limit);
            return Some(limit.min(last + timeout));
        }
        match self.state {
            State::Established if self.is_orphan => Some(self.last_heard + FIN_TIMEOUT),
            State::Established if options.keeps_alive => Some(match self.keep_alives {
                0 => self.last_heard + options.keep_alive_idle,
                _ => self.last_keep_alive + options.keep_alive_interval,
            }),
            _ => None,
        }
    }

    /// The time at which the connection next retransmits, if it waits for an acknowledgement.
    pub fn next_retransmission(&self) -> Option<Time> {
        self.retransmission.map(|it| it.last + it.timeout)
    }

    /// The packet from the peer's address that would reset this connection.
    pub fn forged_reset(&self) -> Packet {
        let payload = Payload::Tcp { epoch: self.epoch, segment: Segment::Reset };
        Packet { from: self.peer, to: self.local, payload }
    }

    pub fn expire(&mut self, context: &mut Context<'_>) {
        let (now, options) = (context.now, context.options);
        let is_too_late = |since| options.user_timeout.is_some_and(|limit| now >= since + limit);
        let Some(pending) = &mut self.retransmission else {
            let is_dead = match options.user_timeout {
                Some(_) => self.keep_alives > 0 && is_too_late(self.last_heard),
                None => self.keep_alives >= options.keep_alive_probes,
            };
            if self.is_orphan || is_dead {
                return self.abort(Some(Error::TimedOut), context);
            }
            self.keep_alives += 1;
            self.last_keep_alive = now;
            return self.emit(Segment::Probe, context);
        };
        if pending.is_exhausted(self.state, now, options) || is_too_late(pending.since) {
            return self.end(Some(Error::TimedOut));
        }
        pending.retries += 1;
        pending.last = now;
        let is_linear = options.follows_linux
            && self.state == State::SynSent
            && pending.retries <= SYN_LINEAR_TIMEOUTS;
        if !is_linear {
            pending.timeout = TIMEOUT_MAX.min(pending.timeout.times(2));
        }
        // As on Linux, this timer also limits how long `TCP_CORK` holds bytes back.
        self.sender.corked = 0;
        if self.state != State::Established {
            self.send_handshake(context);
        } else if self.unacknowledged() > 0 && self.sender.window <= self.sender.start {
            self.emit(Segment::Probe, context);
        } else {
            self.sender.next = self.sender.start;
            self.transmit(context);
        }
    }

    /// Appends as many of `bytes` to the send buffer as fit, transmits them, and returns their
    /// number.
    pub fn write(&mut self, bytes: &[u8], context: &mut Context<'_>) -> Result<usize, Error> {
        self.error.take().map_or(Ok(()), Err)?;
        if self.is_write_shut() {
            return Err(Error::BrokenPipe);
        }
        let room = self.send_buffer(context.options).saturating_sub(self.unacknowledged());
        if self.state != State::Established || room == 0 && !bytes.is_empty() {
            return Err(Error::WouldBlock);
        }
        let taken = &bytes[..room.min(bytes.len())];
        self.sender.buffer.extend(taken);
        if context.options.is_corked {
            self.sender.corked = (self.sender.corked + taken.len()) % self.segment_size();
        }
        self.transmit(context);
        Ok(taken.len())
    }

    /// Copies up to `length` unread bytes without consuming them. The result is empty at the end of
    /// the stream.
    pub fn peek(&mut self, length: usize) -> Result<Vec<u8>, Error> {
        if self.unread() == 0 && !self.receiver.has_fin {
            self.error.take().map_or(Ok(()), Err)?;
            if !self.is_read_shut() {
                return Err(Error::WouldBlock);
            }
        }
        let length = length.min(self.unread());
        Ok(copy_of(&self.receiver.buffer, 0..length))
    }

    /// Removes `length` bytes that the program has read, and tells the peer if much room has become
    /// free.
    pub fn consume(&mut self, length: usize, context: &mut Context<'_>) {
        self.receiver.buffer.drain(..length);
        let growth = self.window(context.options) - self.receiver.window;
        let is_expecting = self.state == State::Established && !self.receiver.has_fin;
        if is_expecting && 2 * growth >= context.options.receive_buffer as u64 {
            self.acknowledge(context);
        }
    }

    pub fn shut_down(&mut self, reading: bool, writing: bool, context: &mut Context<'_>) {
        self.receiver.is_shut |= reading;
        if writing {
            self.sender.is_shut = true;
            self.sender.corked = 0;
        }
        self.transmit(context);
    }

    /// Handles the program's `close` of the socket. Written data is still delivered, unless unread
    /// data or a linger time of 0 resets the connection.
    pub fn close(&mut self, context: &mut Context<'_>) {
        (self.is_orphan, self.last_heard) = (true, context.now);
        match self.state {
            State::SynSent => self.end(None),
            State::Established
                if self.unread() == 0 && context.options.linger != Some(Time::ZERO) =>
            {
                self.shut_down(true, true, context);
            }
            _ => self.abort(None, context),
        }
    }
}
