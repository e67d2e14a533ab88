//! The Debian image gets a package from a site's own repository, by HTTPS with a private CA.

mod long {
    use std::fs::read_to_string;

    use anyhow::Result;
    use muster_chaos::lab::daemon::Daemon;
    use muster_chaos::lab::machine::Firmware;
    use muster_chaos::lab::mirror::Mirror;
    use serde_json::json;

    use crate::emulated::images::{ImageSite, SET_UP, STEP, has_all};

    const SERVER: &str = "
import http.server, ssl
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain('../server.pem', '../server.key')
server = http.server.ThreadingHTTPServer(('10.77.0.3', 443), http.server.SimpleHTTPRequestHandler)
server.socket = tls.wrap_socket(server.socket, server_side=True)
server.serve_forever()";

    #[test]
    #[ignore = "needs the lab"]
    fn a_package_comes_by_https_with_a_private_ca() -> Result<()> {
        ImageSite::run(|site| {
            site.shell(include_str!("repository.sh"))?;
            let mut python = site.operator.command("python3");
            let _server = Daemon::start(python.args(["-c", SERVER]).current_dir(site.file("apt")))?;
            let archive = Mirror::serve(site.cluster.lab())?;
            site.add("image")?;
            site.muster(&format!("media mirror image {}", archive.url()))?;
            site.muster(&format!(
                "params set ca-certificates -f {}",
                site.file("ca.pem").display()
            ))?;
            let key = read_to_string(site.file("repository.asc"))?;
            for (param, value) in [
                (
                    "repositories",
                    json!([{"name": "site", "url": "https://10.77.0.3", "suite": "./", "key": key}]),
                ),
                ("packages", json!(["site-tools"])),
            ] {
                site.set(param, &value.to_string())?;
            }
            site.disk("system", 4096)?;
            let report = site.install(Firmware::Uefi, &["system"], "installed")?;
            anyhow::ensure!(!report.contains("boot entry"), "{report}");

            let root = site.root()?;
            let mut machine = site.start(Firmware::Uefi, &["system"])?;
            machine.wait_for(SET_UP, STEP)?;
            let found = site.ssh(
                &root,
                "cat /etc/site-tools || tail -n 60 /var/log/cloud-init-output.log",
            )?;
            has_all(&found, &["from the repository of the site"])
        })
    }
}
