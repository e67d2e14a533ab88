//! BMCs as their vendors build them. Each habit names its source; see docs/development/bmc-profiles.md.

mod ami;
mod builder;
mod dell;
mod factory;
mod hpe;
mod lenovo;
mod openbmc;
mod supermicro;

use super::Simulated;
pub use factory::Delivery;

pub const SERIAL: &str = "CN7QX41Z0093";
pub const SERVICE_TAG: &str = "8KQ2WZ3";
const UUID: &str = "7d1c52aa-93e4-4b06-a1f7-5c20be6d8e41";
const MAC: &str = "3C:EC:EF:5A:17:C9";
const IPV4: &str = "198.51.100.77";
const IPV6: &str = "2001:db8:77::5";
const HOST_NAME: &str = "payroll-db";
const ASSET_TAG: &str = "ASSET-55120";
const SECRET: &str = "c0ffee5ec2e7";

/// What the profiles hold, and no recording may.
pub const PRIVATE: [&str; 10] = [
    SERIAL,
    SERVICE_TAG,
    UUID,
    MAC,
    IPV4,
    IPV6,
    HOST_NAME,
    ASSET_TAG,
    SECRET,
    super::PASSWORD,
];

/// The newest entry of each hardware log.
pub const EVENT: &str = "The rate of correctable memory errors is above the limit for DIMM_B7";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    Idrac9,
    OldIdrac9,
    Idrac10,
    Ilo5,
    OldIlo5,
    Ilo6,
    Supermicro,
    Lenovo,
    Gigabyte,
    Dgx,
    DgxWithMedia,
    OpenBmc,
    Gb200,
}

impl Profile {
    pub const ALL: [Self; 13] = [
        Self::Idrac9,
        Self::OldIdrac9,
        Self::Idrac10,
        Self::Ilo5,
        Self::OldIlo5,
        Self::Ilo6,
        Self::Supermicro,
        Self::Lenovo,
        Self::Gigabyte,
        Self::Dgx,
        Self::DgxWithMedia,
        Self::OpenBmc,
        Self::Gb200,
    ];

    pub fn all_but(others: &[Self]) -> Vec<Self> {
        Self::ALL
            .into_iter()
            .filter(|profile| !others.contains(profile))
            .collect()
    }

    /// Its machine is healthy, and runs an OS.
    pub fn build(self) -> Simulated {
        let builder = match self {
            Self::Idrac9 => dell::idrac9(),
            Self::OldIdrac9 => dell::old_idrac9(),
            Self::Idrac10 => dell::idrac10(),
            Self::Ilo5 => hpe::ilo5(),
            Self::OldIlo5 => hpe::old_ilo5(),
            Self::Ilo6 => hpe::ilo6(),
            Self::Supermicro => supermicro::x13(),
            Self::Lenovo => lenovo::xcc(),
            Self::Gigabyte => ami::gigabyte(),
            Self::Dgx => ami::dgx(),
            Self::DgxWithMedia => ami::dgx_with_media(),
            Self::OpenBmc => openbmc::stock(),
            Self::Gb200 => openbmc::gb200(),
        };
        Simulated {
            server: Some(builder.server),
            ..builder.bmc
        }
    }
}
