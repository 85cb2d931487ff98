//! A state as a vector of numbers, and its record: the string of bytes that is stored.
//!
//! The vector has the number of each part's contents, in the order of the parts, and then the
//! numbers of the messages in flight. Each number takes as few bytes as possible, with seven bits
//! in a byte. If the order of messages has no meaning, they are sorted by number, and only the
//! differences are written. Records are prefix-free: none is the beginning of another.

/// The order of the messages in flight in a vector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// By number: equal messages have equal numbers.
    ByName,
    /// The order in which the world keeps them.
    AsInTheWorld,
}

/// A state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StateVector {
    /// The contents of each part.
    pub parts: Vec<u32>,
    /// The messages in flight.
    pub flights: Vec<u32>,
}

impl StateVector {
    /// Writes the record of this state.
    #[inline]
    pub fn write(&self, order: Order, record: &mut Vec<u8>) {
        record.resize((self.parts.len() + 1 + self.flights.len()) * LONGEST, 0);
        let (bytes, mut place, mut last) = (&mut record[..], 0, 0);
        for part in &self.parts {
            put(*part, bytes, &mut place);
        }
        put(self.flights.len() as u32, bytes, &mut place);
        for flight in &self.flights {
            put(flight - last, bytes, &mut place);
            if order == Order::ByName {
                last = *flight;
            }
        }
        record.truncate(place);
    }

    /// Takes the messages of another state, with `copies` copies of one of them in its place.
    #[inline]
    pub fn take_flights(&mut self, of: &StateVector, (subject, copies): (Option<usize>, u8)) {
        let n = subject.unwrap_or(of.flights.len());
        self.flights.clear();
        self.flights.extend_from_slice(&of.flights[..n]);
        if subject.is_some() {
            (0..copies).for_each(|_| self.flights.push(of.flights[n]));
            self.flights.extend_from_slice(&of.flights[n + 1..]);
        }
    }

    /// Adds sorted messages. Only for [`Order::ByName`].
    #[inline]
    pub fn merge(&mut self, sent: &[u32]) {
        let mut old = self.flights.len();
        self.flights.extend_from_slice(sent);
        for (n, new) in sent.iter().enumerate().rev() {
            while old > 0 && self.flights[old - 1] > *new {
                self.flights[old + n] = self.flights[old - 1];
                old -= 1;
            }
            self.flights[old + n] = *new;
        }
    }

    /// Reads a state with this many parts from the beginning of `records`. Returns where its record
    /// ends.
    pub fn read(&mut self, parts: usize, order: Order, records: &[u8]) -> usize {
        let mut place = 0;
        self.parts.clear();
        self.parts.extend((0..parts).map(|_| pull(records, &mut place)));
        let flights = pull(records, &mut place);
        self.flights.clear();
        let mut last = 0;
        for _ in 0..flights {
            let flight = last + pull(records, &mut place);
            self.flights.push(flight);
            if order == Order::ByName {
                last = flight;
            }
        }
        place
    }
}

/// The numbers of a record. The first are those of its parts.
#[inline]
pub fn parts_in(record: &[u8]) -> impl Iterator<Item = u32> {
    let mut place = 0;
    std::iter::from_fn(move || (place < record.len()).then(|| pull(record, &mut place)))
}

/// The most bytes of a number.
pub const LONGEST: usize = 5;

/// Writes a number.
#[inline]
pub fn put(mut number: u32, record: &mut [u8], place: &mut usize) {
    while number >= 0x80 {
        record[*place] = number as u8 | 0x80;
        *place += 1;
        number >>= 7;
    }
    record[*place] = number as u8;
    *place += 1;
}

/// Reads a number.
#[inline]
pub fn pull(record: &[u8], place: &mut usize) -> u32 {
    let mut byte = record[*place];
    *place += 1;
    let mut number = u32::from(byte & 0x7f);
    let mut shift = 7;
    while byte >= 0x80 {
        byte = record[*place];
        *place += 1;
        number |= u32::from(byte & 0x7f) << shift;
        shift += 7;
    }
    number
}

/// A hash of a record.
#[inline]
pub fn hash_of(record: &[u8]) -> u64 {
    const KEYS: [u64; 3] = [0x9e37_79b9_7f4a_7c15, 0xd1b5_4a32_d192_ed03, 0x8cb9_2ba7_2f3d_8dd7];
    let mix = |a: u64, b: u64| {
        let product = u128::from(a) * u128::from(b);
        (product >> 64) as u64 ^ product as u64
    };
    let add = |hash: u64, pair: &[u8]| match (pair.first_chunk(), pair.last_chunk()) {
        (Some(one), Some(two)) => {
            mix(u64::from_le_bytes(*one) ^ hash, u64::from_le_bytes(*two) ^ KEYS[1])
        }
        _ => mix(pair.iter().fold(0, |word, it| word << 8 | u64::from(*it)) ^ hash, KEYS[1]),
    };
    // The last bytes overlap those before them: a padded copy would cost more than the hash.
    let pairs = record[..record.len().saturating_sub(1)].as_chunks::<16>().0;
    let hash = KEYS[0].wrapping_mul(record.len() as u64 + 1);
    let hash = pairs.iter().fold(hash, |hash, pair| add(hash, pair));
    let hash = add(hash, &record[record.len().saturating_sub(16)..]);
    mix(hash, KEYS[2])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_read_back_and_are_prefix_free() {
        let numbers = [0, 1, 127, 128, 300, 16_384, u32::MAX];
        let mut records: Vec<Vec<u8>> = Vec::new();
        for order in [Order::ByName, Order::AsInTheWorld] {
            records.clear();
            for part in numbers {
                for flight in numbers {
                    for copies in 0..3 {
                        let parts = vec![part, 7];
                        let vector = StateVector { parts, flights: vec![flight; copies] };
                        let mut record = Vec::new();
                        vector.write(order, &mut record);
                        let mut again = StateVector::default();
                        assert_eq!(again.read(2, order, &record), record.len());
                        assert_eq!(again, vector);
                        records.push(record);
                    }
                }
            }
            records.sort();
            records.dedup();
            for pair in records.windows(2) {
                assert!(!pair[1].starts_with(&pair[0]), "{pair:?}");
            }
        }
    }
}
