//! Asks the management controller for its own address, from inside the machine (`linux/ipmi.h`).

use std::ffi::{c_int, c_long, c_short, c_uint};
use std::fs::File;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd as _, AsRawFd as _};
use std::path::Path;

use muster_agent_protocol::Mac;
use nix::poll::{PollFd, PollFlags, poll};

/// The function and the number of the command "Get LAN Configuration Parameters" (IPMI 2.0 §23.2).
const GET_LAN_PARAMETER: (u8, u8) = (0x0c, 0x02);
const ADDRESS: u8 = 3;
const MAC: u8 = 5;

/// How long an answer may take, in milliseconds.
const PATIENCE: u16 = 3000;

#[repr(C)]
struct Address {
    kind: c_int,
    channel: c_short,
    lun: u8,
}

#[repr(C)]
struct Message {
    function: u8,
    command: u8,
    length: u16,
    data: *mut u8,
}

#[repr(C)]
pub struct Request {
    address: *mut Address,
    address_length: c_uint,
    id: c_long,
    message: Message,
}

#[repr(C)]
pub struct Received {
    kind: c_int,
    address: *mut u8,
    address_length: c_uint,
    id: c_long,
    message: Message,
}

nix::ioctl_read!(send, b'i', 13, Request);
nix::ioctl_readwrite!(receive, b'i', 11, Received);

/// The address and the MAC of the first channel that has an address, or else of the first that has a MAC.
pub fn read(root: &Path) -> Option<(String, String)> {
    let device = File::options()
        .read(true)
        .write(true)
        .open(root.join("dev/ipmi0"))
        .ok()?;
    let channels = (1..=11).map_while(|channel| Some((channel, ask(&device, channel, MAC)?)));
    let channels = channels.filter_map(|(channel, mac)| {
        let address = <[u8; 4]>::try_from(ask(&device, channel, ADDRESS)?)
            .ok()
            .map(Ipv4Addr::from);
        Some((
            address.filter(|it| !it.is_unspecified()),
            Mac(mac.try_into().ok()?),
        ))
    });
    let (address, mac) = channels.min_by_key(|(address, _)| address.is_none())?;
    Some((
        address.map(|it| it.to_string()).unwrap_or_default(),
        mac.to_string(),
    ))
}

/// The value of a parameter. It is empty if the BMC refuses, and None if it does not answer.
fn ask(device: &File, channel: u8, parameter: u8) -> Option<Vec<u8>> {
    let (function, command) = GET_LAN_PARAMETER;
    let (mut own, mut data) = (
        Address {
            kind: 0x0c,
            channel: 15,
            lun: 0,
        },
        [channel, parameter, 0, 0],
    );
    let message = Message {
        function,
        command,
        length: 4,
        data: data.as_mut_ptr(),
    };
    let mut request = Request {
        address: &raw mut own,
        address_length: size_of::<Address>() as c_uint,
        id: 0,
        message,
    };
    // SAFETY: the request has the layout of `ipmi_req`, and its pointers are valid for their lengths during the call.
    unsafe { send(device.as_raw_fd(), &raw mut request) }.ok()?;
    poll(
        &mut [PollFd::new(device.as_fd(), PollFlags::POLLIN)],
        PATIENCE,
    )
    .ok()
    .filter(|ready| *ready > 0)?;
    let (mut from, mut answer) = ([0; 40], [0; 64]);
    let message = Message {
        function: 0,
        command: 0,
        length: 64,
        data: answer.as_mut_ptr(),
    };
    let mut received = Received {
        kind: 0,
        address: from.as_mut_ptr(),
        address_length: 40,
        id: 0,
        message,
    };
    // SAFETY: as above, for `ipmi_recv`. The kernel writes no more than the lengths say.
    unsafe { receive(device.as_raw_fd(), &raw mut received) }.ok()?;
    // The completion code and the revision come before the value.
    match answer.get(..usize::from(received.message.length))? {
        [0, _, value @ ..] => Some(value.to_vec()),
        _ => Some(Vec::new()),
    }
}
