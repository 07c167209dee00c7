//! No label or detail has a credential, however its message is split.

use shaketable_text::recording::Reader;

use super::{PREFACE, STARTUP, Script, command, field, frame, typed};
use crate::decoders::preview::text;

#[test]
fn credentials_are_found_by_their_names() {
    for (given, shown) in [
        ("/a?user=ann&access_token=x1&key=x2&keys=3", "/a?user=ann&access_token=***&key=***&keys=3"),
        ("redis://ann:p@ss@db:6379/0 http://db:80", "redis://***@db:6379/0 http://db:80"),
        (r#"{"key": 7, "Password": "a\"b", "token":"", "n":1}"#, r#"{"key": 7, "Password": "***", "token":"", "n":1}"#),
        (r#""{\"api_key\":\"x\"}""#, r#""{\"api_key\":\"***"}""#),
        ("ALTER USER a PASSWORD 'it''s' VALID", "ALTER USER a PASSWORD '***' VALID"),
        ("X-Api-Key: a b\r\nCookie:c=d\r\nHost: db", "X-Api-Key: *** Cookie:*** Host: db"),
        ("password1=a&password_confirmation=b&n=1", "password1=***&password_confirmation=***&n=1"),
        (r#"{"credentials":{"a":["}"]},"token":["x"],"n":1}"#, r#"{"credentials":{***},"token":[***],"n":1}"#),
        ("GET token:7 secret", "GET token:7 secret"),
        ("user[password]=a&user%5Btoken%5D=b&user[n]=1", "user[password]=***&user%5Btoken%5D=***&user[n]=1"),
        (r#"{"pass":"a","passenger":"b"}"#, r#"{"pass":"***","passenger":"b"}"#),
        ("<a>1</a><x:Password t=\"1\">b</x:Password>", "<a>1</a><x:Password t=\"1\">***</x:Password>"),
        ("name=\"password\"\r\n\r\na\r\n--name=\"n\"\r\n\r\nb", "name=\"password\" *** --name=\"n\" b"),
        ("AUTH PLAIN AGFubgB4\r\nQUIT", "AUTH PLAIN *** QUIT"),
    ] {
        assert_eq!(text(given.as_bytes(), 100), shown);
    }
}

#[test]
fn no_part_of_a_credential_is_shown() {
    let http = "GET /?token=~~~~ HTTP/1.1\r\nAuthorization: Basic ~~~~\r\nCookie: a=~~~~\r\n\r\n";
    let headers = [field(":path", "/a.Auth/Login"), field("x-tenant", "~~~~")].concat();
    let long_statement = format!("\0UPDATE users SET {} api_token = $1\0\0\0", "a = 1, ".repeat(25));
    let parameters = b"\0\0\0\0\0\x01\0\0\0\x04~~~~\0\0";
    for (request, label) in [
        (http.as_bytes().to_vec(), "GET /?token=***"),
        (command("AUTH ann ~~~~").into_bytes(), "AUTH ***"),
        (command("hello 3 auth ann ~~~~").into_bytes(), "HELLO 3 auth ***"),
        (command("CONFIG SET requirepass ~~~~").into_bytes(), "CONFIG SET requirepass ***"),
        (b"PING\r\nauth ~~~~\r\n".to_vec(), "AUTH ***"),
        ([PREFACE.as_bytes(), &frame(1, 4, 1, &[0x83]), &frame(0, 1, 1, b"~~~~")].concat(), "(path unknown)"),
        ([STARTUP, &typed(b'p', b"SCRAM\0\0\0\0\x04~~~~")].concat(), "p....****"),
        ([STARTUP, &typed(b'Q', b"ALTER USER a PASSWORD '~~~~'\0")].concat(), "PASSWORD '***'"),
        ([PREFACE.as_bytes(), &frame(1, 4, 1, &headers), &frame(0, 1, 1, b"~~~~")].concat(), "/a.Auth/Login"),
        (b"CONNECT {\"auth_token\":\"~~~~\"}\r\n".to_vec(), "auth_token"),
        (b"\x01\0\0\0\0\0\x20\0\x0a\0\x0b\0\0\0\0\x05PLAIN\0\0\0\x09\0ann\0~~~~\x05en_US".to_vec(), "en_US"),
        (b"\x10\x18\0\x04MQTT\x04\xc2\0\x3c\0\x01c\0\x03ann\0\x04~~~~".to_vec(), "MQTT"),
        ([STARTUP, &typed(b'P', long_statement.as_bytes()), &typed(b'B', parameters)].concat(), "UPDATE"),
    ] {
        for split in 1..request.len() {
            let mut script = Script::connected();
            for part in [&request[..split], &request[split..]] {
                let flight = script.send("api", part);
                let again = script.resend(&flight);
                script.deliver(&again);
            }
            let recording = script.read_with(Reader::new());
            let all = format!("{:?} {:?}", recording.events, recording.traffic);
            assert!(!all.contains('~') && !all.contains("dots"), "{label} at {split}: {all}");
            assert!(split > 1 || all.contains(label), "{label}: {all}");
        }
    }
}

#[test]
fn an_inline_auth_is_masked_as_the_first_command() {
    assert_eq!(Script::connected().client("auth hunter2\r\n").captions(), ["AUTH ***"]);
}
