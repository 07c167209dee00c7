//! Decodes the segments of one TCP connection as they are sent.

use std::collections::VecDeque;

use shaketable_reports::traffic::live::{Decoded, LiveDecoder};

use super::kinds::{Class, Classifier};

/// The messages in the new data of a segment.
#[derive(Default)]
pub(in crate::programs) struct Messages {
    /// The requests that end in it.
    pub(in crate::programs) requests: Vec<(Decoded, Class)>,
    /// The responses that end in it.
    pub(in crate::programs) responses: Vec<Decoded>,
    /// The ids of the responses that have any part in it.
    pub(in crate::programs) answers: Vec<u64>,
}

#[derive(Default)]
pub(in crate::programs) struct Conversation {
    decoder: LiveDecoder,
    classifier: Classifier,
    /// The ends of the decoded data of the client and of the server.
    decoded: [u64; 2],
    /// The requests for whose delivery a trigger may wait, each with its end in the stream.
    pub(in crate::programs) in_flight: VecDeque<(u64, &'static str)>,
}

impl Conversation {
    pub(in crate::programs) fn protocol(&self) -> Option<&'static str> {
        self.decoder.protocol()
    }

    /// Decodes data that ends at this position. Returns `None` if all of it is a retransmission.
    pub(in crate::programs) fn decode(&mut self, is_from_server: bool, end: u64, data: &[u8]) -> Option<Messages> {
        let decoded = &mut self.decoded[usize::from(is_from_server)];
        let length = end.saturating_sub(*decoded).min(data.len() as u64);
        if length == 0 {
            return None;
        }
        *decoded = end;
        let (position, data) = (end - length, &data[data.len() - length as usize..]);
        if is_from_server {
            let progress = self.decoder.responses(position, data);
            return Some(Messages { requests: Vec::new(), responses: progress.completed, answers: progress.touched });
        }
        let completed = self.decoder.requests(position, data).completed;
        let protocol = self.decoder.protocol().unwrap_or_default();
        let mut requests = Vec::new();
        for request in completed {
            let class = self.classifier.classify(protocol, &request.text);
            requests.push((request, class));
        }
        Some(Messages { requests, ..Messages::default() })
    }
}
