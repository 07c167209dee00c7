//! The requests and packet labels of a run. A page stores them apart from the details of events,
//! which may be omitted. `reports/viewer/types.d.ts` describes the format.

use serde_json::{Value, json};
use shaketable_text::recording::Table;
use shaketable_text::traffic::{Endpoints, Exchange, Moment, Part, Traffic};

use super::columns::{Columns, steps};

/// Returns the traffic for the header of its block, and adds its numbers to `columns`.
pub(super) fn traffic(traffic: &Traffic, columns: &mut Columns) -> Value {
    let (mut texts, mut outcomes) = (Table::default(), Table::default());
    let mut number = |text: &str| u64::from(texts.name(text).0);
    let captions: Vec<u64> = traffic.captions.iter().map(|(_, caption)| number(caption)).collect();
    let each = |of: &dyn Fn(&Exchange) -> Option<Moment>| -> Vec<u64> {
        let distance =
            |exchange: &Exchange| Some(u64::from(of(exchange)?.event.0.checked_sub(exchange.start().event.0)?) + 1);
        traffic.exchanges.iter().map(|exchange| distance(exchange).unwrap_or(0)).collect()
    };
    let mut text = |part: &Option<Part>| part.as_ref().map_or(0, |part| number(&part.text) + 1);
    let (requests, responses): (Vec<u64>, Vec<u64>) =
        traffic.exchanges.iter().map(|exchange| (text(&exchange.request), text(&exchange.response))).unzip();
    let outcome = |exchange: &Exchange| u64::from(outcomes.name(exchange.outcome(traffic.end).name()).0);
    let places = columns.add([
        ("caption_event", &mut steps(traffic.captions.iter().map(|(event, _)| event.0.into()))),
        ("caption_text", &mut captions.into_iter()),
        ("packet_event", &mut steps(traffic.packets.iter().map(|(event, _)| event.0.into()))),
        ("packet_connection", &mut traffic.packets.iter().map(|(_, connection)| *connection as u64)),
        ("start", &mut steps(traffic.exchanges.iter().map(|exchange| exchange.start().event.0.into()))),
        ("connection", &mut traffic.exchanges.iter().map(|exchange| exchange.connection as u64)),
        ("request", &mut requests.into_iter()),
        ("response", &mut responses.into_iter()),
        ("outcome", &mut traffic.exchanges.iter().map(outcome)),
        ("received", &mut each(&|exchange| exchange.request.as_ref()?.delivered).into_iter()),
        ("responded", &mut each(&|exchange| Some(exchange.response.as_ref()?.sent)).into_iter()),
        ("answered", &mut each(&Exchange::answered).into_iter()),
        ("ended", &mut each(&|exchange| Some(exchange.ending?.1)).into_iter()),
    ]);
    let connection = |Endpoints { client, server, protocol, .. }: &Endpoints| {
        json!([client.node, client.port, server.node, server.port, protocol])
    };
    json!({
        "connections": traffic.connections.iter().map(connection).collect::<Vec<_>>(),
        "texts": texts.words(),
        "outcomes": outcomes.words(),
        "omitted": traffic.omitted,
        "columns": places,
    })
}
