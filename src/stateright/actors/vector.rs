//! A state of actors as a vector of numbers, and its record: the bytes that are stored.
//!
//! The vector has the number of each part's contents, in the order of the parts, and then the
//! numbers of the messages in flight. Each number takes as few bytes as possible, with seven bits
//! in a byte. If the order of messages has no meaning, they are sorted by number, and only the
//! differences are written. Records are prefix-free: none is the beginning of another.

use crate::check::state::vector::Order;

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
            if order == Order::ById {
                last = *flight;
            }
        }
        record.truncate(place);
    }

    /// Takes the messages of another state, without one of them.
    #[inline]
    pub fn take_flights(&mut self, of: &StateVector, without: Option<usize>) {
        let n = without.unwrap_or(of.flights.len());
        self.flights.clear();
        self.flights.extend_from_slice(&of.flights[..n]);
        self.flights.extend_from_slice(of.flights.get(n + 1..).unwrap_or_default());
    }

    /// Adds sorted messages. Only for [`Order::ById`].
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

    /// Reads a state with `parts` parts from the beginning of `records`. Returns where its record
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
            if order == Order::ById {
                last = flight;
            }
        }
        place
    }
}

/// The most bytes of a number.
const LONGEST: usize = 5;

/// Writes a number.
#[inline]
fn put(mut number: u32, record: &mut [u8], place: &mut usize) {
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
fn pull(record: &[u8], place: &mut usize) -> u32 {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_read_back_and_are_prefix_free() {
        let numbers = [0, 1, 127, 128, 300, 16_384, u32::MAX];
        let mut records: Vec<Vec<u8>> = Vec::new();
        for order in [Order::ById, Order::AsInTheWorld] {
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
