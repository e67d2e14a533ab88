//! The bytes of artifacts: in one request, or by the protocol of tus.io, which can be resumed.

use muster_model::access::Scope::Objects;
use muster_model::access::Verb::Write;
use muster_model::{ObjectKind, Sha256};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::endpoint::Needs::{self, Permission};
use crate::endpoint::{Endpoint, Media, delete, head, options, patch, post, put};
use crate::objects::{ETAG, Item};
use crate::values::{Done, OpenFields, Raw};

/// The only supported version of the protocol.
pub const TUS_VERSION: &str = "1.0.0";

/// The content type for the bytes of an upload.
pub const TUS_MEDIA_TYPE: &str = "application/offset+octet-stream";

const WRITE: Needs = Permission(Write, Objects(ObjectKind::Artifact));
const TUS: &[&str] = &["Tus-Resumable"];
const PROGRESS: &[&str] = &["Tus-Resumable", "Upload-Offset", "Upload-Expires"];

const SINGLE_COPY: &str = "Muster-Accept-Single-Copy";

endpoints! {
    /// Upload a file.
    pub const UPLOAD_ARTIFACT: Endpoint<Item, Raw, UploadQuery> = put("/artifacts/{key}", WRITE)
        .takes(Media::File("application/octet-stream")).conditional().statuses(&[200, 201]).headers(&[SINGLE_COPY], ETAG).refuses(&[507]);
    /// The supported parts of tus.io, the protocol for resumable uploads.
    pub const GET_UPLOAD_CAPABILITIES: Endpoint<Done> =
        options("/uploads", WRITE).headers(&[], &["Tus-Resumable", "Tus-Version", "Tus-Extension", "Tus-Max-Size"]);
    /// Begin an upload. Headers: Upload-Length, and Upload-Metadata with path and sha256.
    pub const BEGIN_UPLOAD: Endpoint<Done> = post("/uploads", WRITE)
        .statuses(&[201]).headers(&["Tus-Resumable", "Upload-Length", "Upload-Metadata", SINGLE_COPY], PROGRESS).refuses(&[413, 507]);
    /// Announce files to upload. Their uploads continue even if the token expires.
    pub const ANNOUNCE_UPLOADS: Endpoint<Done, Announcement> = post("/uploads/announce", WRITE)
        .headers(&[SINGLE_COPY], &[]).refuses(&[507]);
    /// Find out which system an uploaded ISO is, and store the files that must be taken out of it. Writes no medium.
    pub const RECOGNISE_ISO: Endpoint<Recognised, UploadedIso> = post("/uploads/recognise", WRITE)
        .headers(&[SINGLE_COPY], &[]).refuses(&[404, 507]);
    /// Progress of an upload, in the header Upload-Offset.
    pub const GET_UPLOAD: Endpoint<Done> = head("/uploads/{id}", WRITE)
        .statuses(&[200]).headers(TUS, &["Tus-Resumable", "Upload-Offset", "Upload-Length", "Upload-Expires"]);
    /// Send bytes of an upload, starting at Upload-Offset. The last byte turns it into an artifact.
    pub const CONTINUE_UPLOAD: Endpoint<Done, Raw> = patch("/uploads/{id}", WRITE)
        .takes(Media::File(TUS_MEDIA_TYPE)).headers(&["Tus-Resumable", "Upload-Offset", SINGLE_COPY], PROGRESS).refuses(&[507]);
    /// Abort an upload.
    pub const ABORT_UPLOAD: Endpoint<Done> = delete("/uploads/{id}", WRITE).headers(TUS, TUS);
}

queries! {
    /// Which file is meant.
    pub struct UploadQuery {
        /// The expected SHA-256. A file with another one is refused.
        pub sha256: Option<Sha256>,
    }
}

/// Uploads that will follow.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"files": [{"path": "a.img", "size": 6}]}))]
#[serde(deny_unknown_fields)]
pub struct Announcement {
    /// The files.
    pub files: Vec<File>,
    /// Refuse them unless each live node has room for all of them.
    #[serde(default)]
    pub everywhere: bool,
}

/// A file to upload.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct File {
    /// The path of its artifact.
    pub path: String,
    /// Its length in bytes.
    pub size: u64,
}

/// An artifact that is an ISO.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"artifact": "isos/rocky.iso"}))]
#[serde(deny_unknown_fields)]
pub struct UploadedIso {
    /// Its path.
    pub artifact: String,
    /// Take it for this OS, whatever it looks like.
    #[serde(rename = "system", default)]
    pub os: Option<String>,
}

answers! {
    /// What an ISO is.
    pub struct Recognised {
        /// The installer image for it, ready to be written. It has no `system` if no rule fits.
        pub medium: OpenFields,
        /// What could not be done.
        pub warnings: Vec<String> = ["going on without shimx64.efi"],
    }
}
