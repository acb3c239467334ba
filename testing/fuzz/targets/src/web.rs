//! Fuzzes what clients of OAuth and of the web port send.

use bytes::BytesMut;
use sextant_engine::auth::parse_bearer_message;
use sextant_engine::wire::{frontend, stream};

/// Parses any first message of OAUTHBEARER.
pub fn fuzz_bearer(data: &[u8]) {
    if let Ok(Some(token)) = parse_bearer_message(data) {
        assert!(!token.contains('\u{1}') && String::from_utf8_lossy(data).contains(token));
        let again = format!("n,,\u{1}auth=Bearer {token}\u{1}\u{1}");
        assert_eq!(parse_bearer_message(again.as_bytes()), Ok(Some(token)));
    }
}

#[must_use]
pub fn bearer_seeds() -> Vec<Vec<u8>> {
    let seeds =
        ["n,,\u{1}auth=Bearer a.b.c\u{1}\u{1}", "y,,\u{1}host=a\u{1}auth=\u{1}\u{1}", "n,a=me,\u{1}\u{1}"];
    seeds.map(Vec::from).to_vec()
}

/// Translates any body. No text in it may become a message of its own, which could end the request's transaction.
pub fn fuzz_web_request(data: &[u8]) {
    let Ok(messages) = sextant_router::translate_request(data) else { return };
    assert!(messages.len() <= 4 * data.len() + 256, "the router reserves less memory");
    let (mut buffer, mut tags) = (BytesMut::from(messages), Vec::new());
    while let Some(frame) = stream::split_frame(&mut buffer, usize::MAX).expect("a frame") {
        assert!(frontend::decode(frame.tag, &frame.body).is_ok());
        tags.push(frame.tag);
    }
    assert!(buffer.is_empty());
    assert_eq!(tags, [&b"PBDE".repeat(tags.len() / 4)[..], b"S"].concat());
}

#[must_use]
pub fn web_request_seeds() -> Vec<Vec<u8>> {
    let seeds = [
        r#"{"query": "select $1, $2", "params": ["a\"\u00e9", null, -1.5e3, true, {"k": [1]}, [["x\\", null], [1, {}]]]}"#,
        r#"{"queries": [{"query": "select 1", "arrayMode": true}, {"query": "", "params": []}]}"#,
    ];
    seeds.map(Vec::from).to_vec()
}
