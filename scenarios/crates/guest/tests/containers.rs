//! Images as the root of a machine, their users, and volumes.

mod power_loss;

use std::path::Path;
use std::sync::{Arc, LazyLock};
use std::{fs, process, thread};

use shaketable_guest::container::{Attributes, Container, Content, Image, Mount, SharedVolumes, Source, Volume};
use shaketable_guest::{Command, Config, ExitStatus, Machine, Output};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::DiskAfterCrash;

use crate::{common, containment};

/// Builds an image from the host's tools, with links that would lead to `outside` on the host.
const BUILD: &str = r#"
    umask 022; mkdir outside 'a,b:c'; echo host >outside/hosts; outside=$PWD/outside; cd 'a,b:c'
    mkdir -p bin etc data tmp run/app var/db/old
    cp ../probe bin/become
    for name in sh cat chmod chown id ln ls mkdir mv rm stat sync; do
        cp "$(command -v $name)" bin
        for library in $(ldd bin/$name); do
            case $library in /*) [ -e ".$library" ] || cp --parents --no-preserve=mode "$library" .; chmod +x ".$library"; esac
        done
    done
    for file in etc/passwd etc/shadow etc/one data/seed tmp/seed run/app/seed var/db/old/table; do echo $file >$file; done
    chmod 1777 tmp; touch -d @1234 var/db/old/table; ln etc/one etc/two
    ln -s /run var/run; ln -s "$outside/hosts" etc/hosts; ln -s "$outside" away; ln -s "$outside" data/away; ln -s loop loop
    ln -s /dev/stdout var/log
"#;

static IMAGE: LazyLock<Arc<Image>> = LazyLock::new(|| {
    // Under nextest, each test has its own process, and must not replace the files of another.
    let directory =
        common::directory(&format!("image-{}", thread::current().name().expect("a test's thread")).replace(':', "-"));
    common::compile(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/probes/become.c"), &directory, &[]);
    on_host(&directory, BUILD);
    let files = [
        ("/etc/shadow", 0, 42, 0o040),
        ("/etc/one", 5, 5, 0o644),
        ("/var/db", 70, 71, 0o755),
        ("/var/db/old/table", 70, 71, 0o444),
    ];
    let files = files.map(|(path, user, group, mode)| (path.into(), Attributes { user, group, mode }));
    Arc::new(Image::open(&directory.join("a,b:c"), files).expect("an image"))
});

fn on_host(directory: &Path, script: &str) {
    assert!(process::Command::new("sh").args(["-ec", script]).current_dir(directory).status().expect("`sh`").success());
}

fn config(mounts: &[(&str, Source)]) -> Config {
    let mounts =
        mounts.iter().map(|(target, source)| Mount { target: target.into(), source: source.clone() }).collect();
    let container = Container { image: Some(IMAGE.clone()), mounts, ..Container::default() };
    Config { container, user: 0, mounts: Vec::new(), working_directory: "/".into(), ..common::config(Path::new("/")) }
}

fn without_image(config: Config) -> Config {
    Config { container: Container { image: None, ..config.container }, ..config }
}

fn volume(content: Content) -> Source {
    Source::Volume(Volume { content, ..Volume::default() })
}

fn shared(is_read_only: bool) -> Source {
    Source::Volume(Volume { name: Some("common".into()), is_shared: true, is_read_only, ..Volume::default() })
}

struct Node<M: ?Sized = dyn Machine> {
    machine: Box<M>,
    now: Instant,
}

impl Node {
    fn new(config: Config) -> Node {
        Node::sharing(&SharedVolumes::default(), config)
    }

    fn sharing(volumes: &SharedVolumes, config: Config) -> Node {
        Node { machine: volumes.create(config, Seed(0).stream("machine")).expect("a machine"), now: Instant::ZERO }
    }
}

impl<M: Machine + ?Sized> Node<M> {
    /// Runs for a second, or until the program succeeds. Returns its lines, joined by commas.
    fn run(&mut self) -> String {
        let (mut lines, end) = (Vec::new(), self.now + Span::secs(1));
        while self.now < end {
            self.machine.set_time(self.now, Span::secs(1_800_000_000) + self.now.since(Instant::ZERO));
            for output in self.machine.run().expect("the machine runs") {
                match output {
                    Output::Stdout(line) | Output::Stderr(line) => lines.push(line),
                    Output::Exit(ExitStatus::Code(0)) => return lines.join(", "),
                    Output::Exit(status) => panic!("{status}: {lines:?}"),
                    _ => {}
                }
            }
            self.now = self.machine.next_wakeup().unwrap_or(end);
        }
        lines.join(", ") + "..."
    }

    /// Runs a script, in which `fails` asserts that a command fails.
    fn sh(&mut self, script: &str) -> String {
        let script = format!("fails() {{ if (eval \"$1\") 2>&-; then echo \"succeeded: $1\"; fi; }}; {script}");
        let (args, env) = (vec!["-ec".into(), script], vec!["PATH=/missing:/bin:/usr/bin".into()]);
        self.machine.spawn(&Command { program: "sh".into(), args, env }).expect("`sh` starts");
        self.run()
    }

    fn lose_power(&mut self) {
        self.machine.lose_power(DiskAfterCrash::Share(Ppm::ZERO, false), self.now).expect("a power loss");
        self.machine.reboot(Seed(1).stream("machine")).expect("a reboot");
    }
}

#[test]
fn the_writable_layer_is_private_and_survives_a_power_loss() {
    let (mut node, show) = (Node::new(config(&[])), "cat /etc/passwd /tmp/* /var/run/app/* /data/seed; ls /dev/shm");
    node.sh("echo new >/etc/passwd; echo a >/tmp/a; echo pid >/run/app/pid; rm /run/app/seed; : >/dev/shm/a; sync");
    node.lose_power();
    assert_eq!(node.sh(show), "new, a, tmp/seed, pid, data/seed");
    assert_eq!(Node::new(config(&[])).sh(show), "etc/passwd, tmp/seed, run/app/seed, data/seed");
    assert_eq!(node.sh("cat /etc/hostname >/var/log; echo /.[a-z]*"), "n1, /.[a-z]*");
}

#[test]
fn files_keep_their_metadata_when_they_are_copied_up() {
    let mut node = Node::new(config(&[]));
    assert_eq!(
        node.sh("stat -c '%u:%g %a %h %Y' /var/db /var/db/old/table"),
        "70:71 755 1 1700000000, 70:71 444 1 1234"
    );
    let before = node.sh("stat -c '%i %u %a' /var/db/old/table");
    assert_eq!(node.sh("cd /var/db; echo >>old/table; mv old/table new; stat -c '%i %u %a' new"), before);
    assert_eq!(node.sh("ln /var/db/new /link; stat -c '%i %u %a' /link"), before);
    assert_eq!(node.sh("echo more >>/etc/two; stat -c %u /etc/one /etc/two"), "5, 5");
}

#[test]
fn permissions_apply_to_all_but_root() {
    let script = r#"
        cat /etc/shadow; : >/tmp/roots
        for command in 'cat /etc/shadow' 'test -w /etc' 'mkdir /a' 'rm -f /etc/passwd' 'mv /etc/passwd /tmp' \
            'chmod 666 /etc/passwd' 'rm -f /tmp/roots' 'echo >/etc/a' 'echo >/var/db/old/table' 'become 0 id'; do
            fails "become 70 sh -c '$command'"
        done
        echo >/dev/antithesis/a; become 70 sh -c 'echo >>/dev/antithesis/a'
        chown -R 70 /run/app
        become 70 sh -ec 'mkdir -p /etc /run/app/a /tmp/a /dev/shm/a /data/../var/db/a; stat -c %u:%g /run/app/a'"#;
    assert_eq!(Node::new(config(&[])).sh(script), "etc/shadow, 70:70");

    let mut member = Config { user: 7, working_directory: "/new/home".into(), ..config(&[]) };
    (member.container.group, member.container.groups) = (Some(8), vec![42, 9]);
    assert_eq!(Node::new(member).sh("id -u; id -G; cat /etc/shadow; pwd"), "7, 8 9 42, etc/shadow, /new/home");
}

#[test]
fn a_volume_starts_as_the_image_and_loses_unsynced_data() {
    let mut node = Node::new(config(&[("/var/db", volume(Content::Image)), ("/run", volume(Content::Empty))]));
    node.sh("cd /var/db; mkdir -m 0 locked; echo kept >locked/a; chmod 0 locked/a; sync; echo lost >b; rm -r old");
    node.lose_power();
    let script = "cd /var/db; echo * /run/*; cat locked/a old/table; stat -c '%u %a' . old/table locked locked/a";
    assert_eq!(node.sh(script), "locked old /run/*, kept, var/db/old/table, 70 755, 70 444, 0 0, 0 0");
}

#[test]
fn nested_mounts_survive_a_power_loss_and_leave_the_host_unchanged() {
    let host = common::directory("mounts");
    on_host(&host, "echo host >file; chmod 664 file; mkdir out");
    let mut config = config(&[
        ("/usr/app/deep/bind", Source::Host(host.clone())),
        ("/usr/app/scratch", Source::Tmpfs),
        ("/usr/app/copy", volume(Content::Host(host.join("file")))),
        ("/usr/app", volume(Content::Host(host.clone()))),
        ("/etc/app.conf", Source::Host(host.join("file"))),
        ("/data/inner", volume(Content::Empty)),
    ]);
    config.container.hidden.push(host.join("out").canonicalize().unwrap());
    for config in [config.clone(), without_image(config)] {
        let mut node = Node::new(config);
        node.sh(
            "cd /usr/app; for f in file copy scratch/a /data/inner/a; do echo kept >>$f; done; sync; echo lost >>copy",
        );
        node.lose_power();
        let script =
            "cd /usr/app; fails 'echo >deep/bind/file'; fails 'echo >/etc/app.conf'; fails 'ls out'; ls scratch
            cat file copy deep/bind/file; stat -c %a file; stat -c '%a %Y' /etc/app.conf; stat -fc %T scratch";
        assert_eq!(node.sh(script), "host, kept, host, kept, host, 644, 644 1700000000, tmpfs");
        let export = common::directory("mounts-export");
        node.machine.export(&export).unwrap();
        assert_eq!(fs::read_to_string(export.join("inner/a")).unwrap(), "kept\n");
        assert_eq!(fs::read_to_string(export.join(".writable/usr/app/copy")).unwrap(), "host\nkept\n");
    }
}

#[test]
fn absolute_links_resolve_inside_the_machine() {
    let outside = IMAGE.root().with_file_name("outside");
    let mut node = Node::new(config(&[("/away/mount", Source::Tmpfs), ("/top/outside", volume(Content::Empty))]));
    node.machine.write_file("away/file", b"inside\n").unwrap();
    let script =
        format!("cat /away/file; : >/top/outside/a; mv /top /moved; ln -s {:?} /top", outside.parent().unwrap());
    assert_eq!(node.sh(&script), "inside");
    node.lose_power();
    assert_eq!(fs::read_dir(&outside).unwrap().count(), 1);
    assert_eq!(fs::read_to_string(outside.join("hosts")).unwrap(), "host\n");
}

#[test]
fn absolute_and_relative_paths_have_the_same_status() {
    // The supervisor looks up an absolute path in the image, and the thread a relative one.
    let paths = "etc/one var/db/old/ var/run var/run/app/../app/seed away loop etc/one/ etc/missing data/seed dev/null \
                 dev/stdin proc/self/cwd ../../etc/two";
    let mut node = Node::new(config(&[]));
    for option in ["", "-L"] {
        let mut status = |prefix: &str| {
            let stat = format!("stat {option} -c '%F %u %a %h %s' {prefix}$path 2>&- || echo failed");
            node.sh(&format!("for path in {paths}; do {stat}; done"))
        };
        let absolute = status("/");
        assert_eq!(absolute, status("./"));
        assert!(absolute.starts_with("regular file 5 644 2 8, directory") && absolute.contains("failed"), "{absolute}");
    }
}

#[test]
fn machines_share_the_content_and_metadata_of_a_volume() {
    let volumes = SharedVolumes::default();
    let mut reader = Node::sharing(&volumes, without_image(config(&[("/in", shared(true))])));
    let mut writer = Node::sharing(&volumes, config(&[("/var/db", shared(false))]));
    let written =
        writer.sh("cd /var/db; echo hello >a; chown 3:4 a; chmod 40 a; sync; stat -c '%u:%g %a %.9Y' a old/table");
    writer.lose_power();
    drop(writer);
    assert_eq!(reader.sh("cd /in; fails 'echo >b'; stat -c '%u:%g %a %.9Y' a old/table"), written);
    drop(reader);
    assert_eq!(Node::sharing(&volumes, config(&[("/run", shared(false))])).sh("ls /run; cat /run/a"), "a, old, hello");
    assert_eq!(Node::new(config(&[("/in", shared(false))])).sh("ls /in"), "");
}

#[test]
fn a_lock_in_a_shared_volume_excludes_other_machines() {
    let body = r#"MUST(lockf(open("/in/lock", O_CREAT | O_RDWR, 0600), F_LOCK, 0)); puts("locked"); pause();"#;
    let config =
        Config { mounts: containment::program("shared-lock", body).mounts, ..config(&[("/in", shared(false))]) };
    let volumes = SharedVolumes::default();
    let [mut first, mut second] = [config.clone(), config].map(|config| Node::sharing(&volumes, config));
    assert_eq!([first.sh("/scenario/probe"), second.sh("/scenario/probe")], ["locked...", "..."]);
    first.lose_power();
    assert_eq!(second.run(), "locked...");
}

#[test]
fn an_impossible_mount_is_named() {
    let host = common::directory("bad-mounts");
    on_host(&host, "mkfifo fifo; truncate -s 17M big");
    let bind = |name: &str| Source::Host(host.join(name));
    for (mounts, cause) in [
        (vec![("/var/run/../proc/a", Source::Tmpfs)], "\"/proc/a\": the machine needs this path"),
        (vec![("/loop", Source::Tmpfs)], "symbolic links"),
        (vec![("/etc/passwd", Source::Tmpfs)], "Not a directory"),
        (vec![("/a", bind("missing"))], "missing: No such file"),
        (vec![("/a", bind("fifo"))], "neither a regular file nor a directory"),
        (vec![("/a", bind(".")), ("/a/b", Source::Tmpfs)], "in a read-only directory must exist"),
        (vec![("/a", volume(Content::Host(host.clone())))], "raise `disk-mib`"),
        (vec![("/a", Source::Tmpfs); 1001], "at most 1000"),
    ] {
        let error = shaketable_guest::create(config(&mounts), Seed(0).stream("machine")).map(drop).unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
    }
}

#[test]
fn a_snapshot_covers_the_writable_layer_and_the_volumes() {
    let config = config(&[("/var/db", volume(Content::Image)), ("/run", Source::Tmpfs)]);
    let mut node =
        Node { machine: shaketable_guest::create(config, Seed(0).stream("machine")).unwrap(), now: Instant::ZERO };
    node.sh("echo a >>/etc/passwd; rm /tmp/seed; mkdir /new; echo b >/new/b; echo c >/run/c; echo d >/var/db/d");
    let (snapshot, now) = (node.machine.save().unwrap(), node.now);
    let show = "ls -lRi /etc /tmp /new /run /var/db /bin; cat /etc/passwd /new/b /run/c /var/db/d";
    let expected = node.sh(show);
    for change in ["echo x >/etc/passwd; echo x >/bin/x; mv /new /old", "rm -r /etc/passwd /new; echo x >/tmp/seed"] {
        node.sh(change);
        node.lose_power();
        node.machine.restore(&snapshot).unwrap();
        node.now = now;
        assert_eq!(node.sh(show), expected);
    }
    node.sh("rm /bin/id");
    assert!(node.machine.restore(&snapshot).unwrap_err().to_string().contains("of the image or the project"));
}
