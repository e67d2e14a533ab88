//! The scripts for GRUB.

use super::*;

#[test]
fn grub_tries_each_node_and_reads_the_script_again() {
    check_in(
        Language::Grub,
        &heading(Some("m1")),
        &lab(),
        r#"# muster: revision 512, confirmed by a quorum, by node a
# bootenv of machine `m1`: `lab`
set muster_read=yes
echo 'muster: m1 boots lab/vmlinuz'
if linux '(tftp,10.77.0.1)/artifacts/lab/vmlinuz?sha256=ab…' 'quiet' 'it=two words' 'node=a'; then
  set muster_kernel=yes
elif linux '(tftp,10.77.0.2)/artifacts/lab/vmlinuz?sha256=ab…' 'quiet' 'it=two words' 'node=b'; then
  set muster_kernel=yes
fi
if [ "$muster_kernel" = yes ]; then
  if initrd '(tftp,10.77.0.1)/artifacts/lab/initrd.img?sha256=ab…' '(tftp,10.77.0.1)/artifacts/firmware.cpio?sha256=ab…'; then
    boot
  fi
  if initrd '(tftp,10.77.0.2)/artifacts/lab/initrd.img?sha256=ab…' '(tftp,10.77.0.2)/artifacts/firmware.cpio?sha256=ab…'; then
    boot
  fi
  echo 'muster: booting failed; the machine restarts'
  sleep 3
  reboot
fi
echo 'muster: m1 could not boot lab/vmlinuz'
set muster_wait=3
if [ "$muster_loop" != yes ]; then
  set muster_loop=yes
  while [ 1 = 1 ]; do
    sleep $muster_wait
    set muster_read=no
    if [ "$muster_read" = no ]; then
      source "(tftp,10.77.0.1)/grub/grub.cfg-01-52-54-00-00-00-50"
    fi
    if [ "$muster_read" = no ]; then
      source "(tftp,10.77.0.2)/grub/grub.cfg-01-52-54-00-00-00-50"
    fi
  done
fi
"#,
    );
}

#[test]
fn grub_boots_the_disk_by_what_is_on_it() {
    let check = |how, expected: &str| {
        check_in(
            Language::Grub,
            &heading(Some("m1")),
            &Task::Local(how),
            expected,
        );
    };
    check(
        LocalBoot::Exit,
        "\
# muster: revision 512, confirmed by a quorum, by node a
# bootenv of machine `m1`: `lab`
set muster_read=yes
echo 'muster: m1 boots its local disk'
exit
",
    );
    check(
        LocalBoot::Auto,
        r#"# muster: revision 512, confirmed by a quorum, by node a
# bootenv of machine `m1`: `lab`
set muster_read=yes
echo 'muster: m1 boots its local disk'
if [ "$grub_platform" = efi ]; then
  set cpu=x64
  if [ "$grub_cpu" = arm64 ]; then set cpu=aa64; fi
  if [ "$grub_cpu" = i386 ]; then set cpu=ia32; fi
  for file in debian/shim$cpu.efi ubuntu/shim$cpu.efi redhat/shim$cpu.efi fedora/shim$cpu.efi centos/shim$cpu.efi rocky/shim$cpu.efi almalinux/shim$cpu.efi sles/shim.efi opensuse/shim.efi debian/grub$cpu.efi Microsoft/Boot/bootmgfw.efi BOOT/BOOT$cpu.EFI; do
    if search --no-floppy --file --set=disk /EFI/$file; then
      set root=$disk
      chainloader ($disk)/EFI/$file
      boot
    fi
  done
else
  set root=hd0
  chainloader +1
  boot
fi
exit
"#,
    );
}

/// A signed GRUB cannot load modules. These are the commands of the modules that the signed images of Debian, Ubuntu,
/// Fedora and the RHEL family all have built in (`build-efi-images` and `grub.macros` of their packages).
const OF_ALL_SIGNED_GRUBS: &str = "[ boot cat configfile echo exit halt initrd linux net_dhcp reboot regexp search set \
    sleep source test";

#[test]
fn grub_needs_only_commands_that_every_signed_grub_has() {
    let lines = || vec!["why".to_owned()];
    let tasks = [
        Task::Identify,
        Task::Local(LocalBoot::Auto),
        Task::Hold {
            lines: lines(),
            wait_secs: 10,
        },
        Task::Readdress { lines: lines() },
        lab(),
    ];
    for (task, fitting) in tasks
        .iter()
        .flat_map(|it| [(it, None), (it, Some(&[][..]))])
    {
        let heading = Heading {
            fitting,
            ..heading(Some("m1"))
        };
        let script = render(Language::Grub, &heading, task, &nodes());
        let statements = script.lines().filter(|it| !it.starts_with('#'));
        let statements = statements.flat_map(|it| it.split("; then"));
        for statement in statements {
            let is_keyword =
                |word: &&str| ["if", "elif", "else", "while", "fi", "done"].contains(word);
            match statement.split_whitespace().find(|it| !is_keyword(it)) {
                // Red Hat's image for arm64 lacks `chainloader`. The script then goes on to `exit`.
                None | Some("for" | "chainloader") => {}
                Some(command) => assert!(
                    OF_ALL_SIGNED_GRUBS.split(' ').any(|it| it == command),
                    "{statement}"
                ),
            }
        }
    }
}
