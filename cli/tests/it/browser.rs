//! Tests the console in headless Chromium through `chromedriver`, at desktop and phone sizes.

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdout, Command, Stdio};

use serde_json::{Value, json};
use sextant_testkit::{DEADLINE, eventually_ok, require_tool, scratch_folder};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The width and height of a desktop screen, in pixels.
const DESK: (u32, u32) = (1100, 860);
/// The width and height of a phone screen, in pixels.
const TELEPHONE: (u32, u32) = (390, 844);

/// A browser window that is closed on drop.
struct Browser {
    driver: Child,
    /// chromedriver's stdout, held open because chromedriver would exit on a closed pipe.
    _said: BufReader<ChildStdout>,
    address: String,
    session: String,
    _profile: tempfile::TempDir,
}

impl Browser {
    /// Starts the browser. Prints a notice and returns `None` if it is not installed.
    async fn open() -> Option<Browser> {
        let (mut driver, profile) = (Command::new(require_tool("chromedriver")?), scratch_folder());
        driver.env("TMPDIR", profile.path());
        driver.arg("--port=0").stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut driver = driver.process_group(0).spawn().expect("chromedriver starts");
        let mut printed = BufReader::new(driver.stdout.take().expect("piped"));
        let port = (&mut printed).lines().map_while(Result::ok).find_map(|line| {
            line.split_once("successfully on port ")?.1.trim_end_matches('.').parse::<u16>().ok()
        });
        let address = format!("127.0.0.1:{}", port.expect("it says where it listens"));
        let mut browser =
            Browser { driver, _said: printed, address, session: String::new(), _profile: profile };
        // Chromium's sandbox does not start inside a container or as root.
        let arguments = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage"];
        let requested = json!({"capabilities": {"alwaysMatch": {"goog:chromeOptions": {"args": arguments}}}});
        let session = browser.call("", requested).await;
        browser.session = format!("/{}", session["sessionId"].as_str().expect("a session"));
        Some(browser)
    }

    /// Sends a WebDriver command and returns its result.
    async fn call(&self, command: &str, parameters: Value) -> Value {
        let (Browser { address, session, .. }, body) = (self, parameters.to_string());
        let length = body.len();
        let request = format!(
            "POST /session{session}{command} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\
             Content-Type: application/json\r\nContent-Length: {length}\r\n\r\n{body}"
        );
        let mut stream = TcpStream::connect(address).await.expect("chromedriver listens");
        stream.write_all(request.as_bytes()).await.expect("sent");
        // chromedriver keeps the connection open, so read until the JSON is complete.
        let mut printed = Vec::new();
        let mut answer: Value = loop {
            let more = tokio::time::timeout(DEADLINE, stream.read_buf(&mut printed)).await;
            let is_over = more.expect("an answer in time").expect("an answer") == 0;
            let body = printed
                .windows(4)
                .position(|end| end == b"\r\n\r\n")
                .map_or(&[][..], |at| &printed[at + 4..]);
            match serde_json::from_slice(body) {
                Ok(answer) => break answer,
                Err(error) => assert!(!is_over, "{error}: {}", String::from_utf8_lossy(&printed)),
            }
        };
        assert!(answer["value"]["error"].is_null(), "{command}: {answer:#}");
        answer["value"].take()
    }

    async fn run(&self, script: &str) -> Value {
        self.call("/execute/sync", json!({"script": script, "args": []})).await
    }

    /// Sends a command to the element that `selector` finds.
    async fn act_on(&self, selector: &str, command: &str, parameters: Value) {
        let found = self.call("/element", json!({"using": "css selector", "value": selector})).await;
        let id = found.as_object().and_then(|found| found.values().next()?.as_str()).expect("an element");
        self.call(&format!("/element/{id}/{command}"), parameters).await;
    }

    async fn resize(&self, (width, height): (u32, u32)) {
        let screen = json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 500});
        let parameters = json!({"cmd": "Emulation.setDeviceMetricsOverride", "params": screen});
        self.call("/goog/cdp/execute", parameters).await;
    }

    /// Waits until the page's text contains all of `parts`.
    async fn reads(&self, parts: &[&str]) {
        eventually_ok("the page shows all parts", async || {
            let text = self.run("return document.body.innerText").await;
            let text = text.as_str().expect("text");
            let missing: Vec<_> = parts.iter().filter(|part| !text.contains(**part)).collect();
            if missing.is_empty() { Ok(()) } else { Err(format!("{missing:?} is not in\n{text}")) }
        })
        .await;
    }

    /// Returns the number of columns in which the zones are laid out, and whether anything is wider than the screen.
    async fn columns(&self) -> (u64, bool) {
        let columns = "new Set([...document.querySelectorAll('.zone')].map((zone) => zone.offsetLeft)).size";
        let is_wide = "document.documentElement.scrollWidth > innerWidth";
        let found = self.run(&format!("return [{columns}, {is_wide}]")).await;
        (found[0].as_u64().expect("a number"), found[1] == true)
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // Kill the whole process group, or the browser would outlive chromedriver.
        let group = format!("-{}", self.driver.id());
        let _ = Command::new("kill").args(["-KILL", "--", &group]).status();
        let _ = self.driver.wait();
    }
}

/// Creates and deletes a branch in the controller's console at `url`, whose volume `main` has run `statement`.
pub(crate) async fn manages_branches(url: &str, statement: &str) {
    let Some(browser) = Browser::open().await else { return };
    browser.resize(DESK).await;
    browser.call("/url", json!({"url": url})).await;
    browser.reads(&["Top statements and waits of main", "Waiting for commits", statement]).await;
    let create = async |name: &str| {
        browser.run("document.getElementById('name').value = ''").await;
        browser.act_on("#name", "value", json!({"text": name})).await;
        browser.act_on("#create button", "click", json!({})).await;
    };
    create("<b>no</b>").await;
    browser.reads(&["\"<b>no</b>\" is not a valid name"]).await;
    create("by-mouse").await;
    browser.reads(&["Top statements and waits of by-mouse", "sextant.volume%3Dby-mouse", "└"]).await;
    browser.resize(TELEPHONE).await;
    assert!(!browser.columns().await.1, "nothing sticks out");
    browser.resize(DESK).await;
    browser.act_on("[aria-label='Delete by-mouse']", "click", json!({})).await;
    browser.call("/alert/accept", json!({})).await;
    browser.reads(&["Top statements and waits of main"]).await;
    assert!(!browser.run("return document.body.innerText").await.to_string().contains("by-mouse"));
    browser.act_on("nav a", "click", json!({})).await;
    browser.reads(&["Storage nodes", "6 of 6"]).await;
}

/// Masks the volume `main`, whose column `<i>name</i>` needs the label that `label` sets, and compares it with the older branch `api`.
pub(crate) async fn masks_and_compares(url: &str, label: impl AsyncFn()) {
    let Some(browser) = Browser::open().await else { return };
    browser.resize(DESK).await;
    browser.call("/url", json!({"url": url})).await;
    browser.reads(&["Top statements and waits of main", ", masked"]).await;
    let click = async |selector: &str| browser.act_on(selector, "click", json!({})).await;
    click("#contents [value=masked]").await;
    click("#dry-run").await;
    browser.reads(&["Dry run of masking main", "public.t.\"<i>name</i>\"", "needs a label"]).await;
    label().await;
    click("#compared [value=api]").await;
    click("#compare button").await;
    browser
        .reads(&["The schema of api compared with main", "security label: MASKED WITH VALUE NULL → none"])
        .await;
    browser.act_on("#name", "value", json!({"text": "by-mouse"})).await;
    click("#create button").await;
    browser
        .reads(&[
            "Created by-mouse with 1 row",
            "shown only now: postgresql://postgres:",
            "waits of by-mouse",
        ])
        .await;
    browser.resize(TELEPHONE).await;
    assert!(!browser.columns().await.1, "nothing sticks out");
}

/// Goes from the console at `url` to the chart of load, and selects a period without lock waits and one with them, whose blocker
/// must show `parts`.
pub(crate) async fn finds_the_blocker(url: &str, parts: &[&str]) {
    let Some(browser) = Browser::open().await else { return };
    browser.resize(DESK).await;
    browser.call("/url", json!({"url": url})).await;
    browser.reads(&["Load"]).await;
    browser.act_on("nav a[href$='load']", "click", json!({})).await;
    browser.reads(&["Lock:relation"]).await;
    let click = async |selector: &str| {
        let middle = "const box = document.querySelector(selector).closest('div').getBoundingClientRect();
            return [Math.round(box.x + box.width / 2), Math.round(box.y + box.height / 2)]";
        let at = browser.run(&format!("const selector = '{selector}'; {middle}")).await;
        let actions = json!([
            {"type": "pointerMove", "x": at[0], "y": at[1]},
            {"type": "pointerDown", "button": 0},
            {"type": "pointerUp", "button": 0},
        ]);
        browser
            .call("/actions", json!({"actions": [{"type": "pointer", "id": "mouse", "actions": actions}]}))
            .await;
    };
    click("#bars > div").await;
    browser.reads(&["No session was active.", "No session waited for a lock."]).await;
    click("#bars .lock").await;
    browser.reads(parts).await;
    browser.resize(TELEPHONE).await;
    assert!(!browser.columns().await.1, "nothing sticks out");
}

/// Opens the console at `url` and waits until it shows `parts`, on a wide and on a narrow screen.
pub(crate) async fn reads_the_console(url: &str, parts: &[&str]) {
    let Some(browser) = Browser::open().await else { return };
    browser.resize(DESK).await;
    browser.call("/url", json!({"url": url})).await;
    browser.reads(parts).await;
    assert_eq!(browser.columns().await, (3, false), "three zones side by side");
    browser.resize(TELEPHONE).await;
    browser.reads(parts).await;
    assert_eq!(browser.columns().await, (1, false), "zones one below the other, and nothing sticks out");
}
