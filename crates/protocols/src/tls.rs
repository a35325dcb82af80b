//! The records of TLS, by their kind. Nothing is decrypted.

use tumult_base::message::{Meaning, Message};

use crate::{Protocol, Rest, Side, number};

const HEADER_LEN: usize = 5;
const CHANGE_CIPHER_SPEC: u8 = 20;
const ALERT: u8 = 21;
const HANDSHAKE: u8 = 22;
const APPLICATION_DATA: u8 = 23;
/// The first byte of each version.
const MAJOR_VERSION: u8 = 3;

#[derive(Default)]
pub(crate) struct Tls {
    /// For each side, whether its next handshake record is encrypted or continues a message, and so has no type.
    lacks_type: [bool; 2],
}

pub(crate) fn recognize([client, _]: [&[u8]; 2]) -> Option<Box<dyn Protocol>> {
    let is_client_hello = matches!(client, [HANDSHAKE, MAJOR_VERSION, _, _, _, 1, ..]);
    is_client_hello.then(|| Box::<Tls>::default() as _)
}

impl Protocol for Tls {
    fn next(&mut self, side: Side, rest: Rest<'_>) -> Option<Message> {
        let (bytes, lacks_type) = (rest.bytes, &mut self.lacks_type[side as usize]);
        let len = number(bytes, 3, 2).filter(|_| bytes[1] == MAJOR_VERSION)?;
        let body = &bytes[HEADER_LEN..bytes.len().min(rest.whole(HEADER_LEN + len)?)];
        let kind = match (bytes[0], body) {
            (CHANGE_CIPHER_SPEC, _) => {
                *lacks_type = true;
                "ChangeCipherSpec".to_owned()
            }
            (ALERT, [_level, code]) => format!("alert {}", alert(*code)),
            (ALERT, _) => "alert, encrypted".to_owned(),
            (HANDSHAKE, [kind, ..]) if !*lacks_type => {
                *lacks_type = number(body, 1, 3).is_none_or(|message_len| 4 + message_len > len);
                handshake(*kind).to_owned()
            }
            (HANDSHAKE, _) => "handshake".to_owned(),
            // TLS 1.3 also sends its alerts and most of its handshake in such records.
            (APPLICATION_DATA, _) => format!("encrypted data, {len} bytes"),
            _ => return None,
        };
        Some(Message::new(HEADER_LEN + len, format!("TLS {kind}"), Meaning::Encrypted))
    }
}

fn handshake(kind: u8) -> &'static str {
    match kind {
        1 => "ClientHello",
        2 => "ServerHello",
        4 => "NewSessionTicket",
        11 => "Certificate",
        12 => "ServerKeyExchange",
        13 => "CertificateRequest",
        14 => "ServerHelloDone",
        15 => "CertificateVerify",
        16 => "ClientKeyExchange",
        _ => "handshake",
    }
}

fn alert(code: u8) -> String {
    let name = match code {
        0 => "close_notify",
        10 => "unexpected_message",
        20 => "bad_record_mac",
        40 => "handshake_failure",
        42 => "bad_certificate",
        45 => "certificate_expired",
        48 => "unknown_ca",
        50 => "decode_error",
        70 => "protocol_version",
        80 => "internal_error",
        112 => "unrecognized_name",
        120 => "no_application_protocol",
        _ => return code.to_string(),
    };
    name.to_owned()
}

#[cfg(test)]
mod tests {
    use crate::words;

    #[test]
    fn records_are_named_by_their_kind() {
        let client = b"\x16\x03\x01\0\x04\x01\0\0\0\x14\x03\x03\0\x01\x01\x16\x03\x03\0\x01\x02\x17\x03\x03\x01\0ab";
        let [client, server] = words(client, b"\x16\x03\x03\0\x04\x02\0\0\0\x15\x03\x03\0\x02\x02\x30junk!");
        assert_eq!(
            client,
            ["TLS ClientHello", "TLS ChangeCipherSpec", "TLS handshake", "TLS encrypted data, 256 bytes"]
        );
        assert_eq!(server, ["TLS ServerHello", "TLS alert unknown_ca"]);
    }
}
