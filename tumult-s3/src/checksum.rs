//! Checksums of objects and parts, and their MD5 digests.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use hyper::header::{HeaderMap, HeaderValue};
use md5::{Digest as _, Md5};
use s3s::checksum::ChecksumHasher;
use s3s::dto::ChecksumType;
use s3s::{S3Result, s3_error};

use crate::request::header;

/// Borrows the field for `$algorithm` of a type of `s3s`, all of which have one field for each algorithm.
macro_rules! checksum_field {
    ($value:expr, $algorithm:expr) => {
        match $algorithm {
            $crate::checksum::Algorithm::Crc32 => &mut $value.checksum_crc32,
            $crate::checksum::Algorithm::Crc32c => &mut $value.checksum_crc32c,
            $crate::checksum::Algorithm::Crc64Nvme => &mut $value.checksum_crc64nvme,
            $crate::checksum::Algorithm::Sha1 => &mut $value.checksum_sha1,
            $crate::checksum::Algorithm::Sha256 => &mut $value.checksum_sha256,
        }
    };
}

/// Returns `$value`, a type of `s3s`, with the field for an `Option<Checksum>` set.
macro_rules! with_checksum {
    ($value:expr, $checksum:expr) => {{
        let mut value = $value;
        if let Some(checksum) = &$checksum {
            *$crate::checksum::checksum_field!(value, checksum.algorithm) = Some(checksum.value.clone());
        }
        value
    }};
}

pub(crate) use {checksum_field, with_checksum};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Algorithm {
    Crc32,
    Crc32c,
    Crc64Nvme,
    Sha1,
    Sha256,
}

impl Algorithm {
    pub(crate) const ALL: [Self; 5] = [Self::Crc32, Self::Crc32c, Self::Crc64Nvme, Self::Sha1, Self::Sha256];

    /// Returns the algorithm that the header `x-amz-checksum-algorithm` names.
    pub(crate) fn requested(headers: &HeaderMap) -> S3Result<Option<Self>> {
        let Some(name) = header(headers, "x-amz-checksum-algorithm") else { return Ok(None) };
        let found = Self::ALL.into_iter().find(|algorithm| algorithm.name().eq_ignore_ascii_case(name));
        found.map(Some).ok_or_else(|| {
            s3_error!(InvalidRequest, "Unknown checksum `{name}`: expected CRC32, CRC32C, CRC64NVME, SHA1 or SHA256.")
        })
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Crc32 => "CRC32",
            Self::Crc32c => "CRC32C",
            Self::Crc64Nvme => "CRC64NVME",
            Self::Sha1 => "SHA1",
            Self::Sha256 => "SHA256",
        }
    }

    fn header_name(self) -> &'static str {
        match self {
            Self::Crc32 => "x-amz-checksum-crc32",
            Self::Crc32c => "x-amz-checksum-crc32c",
            Self::Crc64Nvme => "x-amz-checksum-crc64nvme",
            Self::Sha1 => "x-amz-checksum-sha1",
            Self::Sha256 => "x-amz-checksum-sha256",
        }
    }

    pub(crate) fn compute(self, data: &[u8]) -> Checksum {
        let mut hasher = ChecksumHasher::default();
        match self {
            Self::Crc32 => _ = hasher.crc32.get_or_insert_default(),
            Self::Crc32c => _ = hasher.crc32c.get_or_insert_default(),
            Self::Crc64Nvme => _ = hasher.crc64nvme.get_or_insert_default(),
            Self::Sha1 => _ = hasher.sha1.get_or_insert_default(),
            Self::Sha256 => _ = hasher.sha256.get_or_insert_default(),
        }
        hasher.update(data);
        let mut sums = hasher.finalize();
        Checksum { algorithm: self, value: checksum_field!(sums, self).take().expect("the algorithm was selected") }
    }

    /// Returns the composite checksum of an upload: that of the checksums of its parts, and their number.
    pub(crate) fn compose(self, parts: &[&Checksum]) -> Checksum {
        let sums = parts.iter().flat_map(|part| BASE64.decode(&part.value).expect("the checksum was verified"));
        let value = format!("{}-{}", self.compute(&sums.collect::<Vec<_>>()).value, parts.len());
        Checksum { algorithm: self, value }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Checksum {
    pub(crate) algorithm: Algorithm,
    /// Base64, followed by `-` and the number of parts if the checksum is composite.
    pub(crate) value: String,
}

impl Checksum {
    pub(crate) fn from_headers(headers: &HeaderMap) -> S3Result<Option<Self>> {
        let mut found = Algorithm::ALL.into_iter().filter_map(|algorithm| {
            header(headers, algorithm.header_name()).map(|value| Self { algorithm, value: value.to_owned() })
        });
        match (found.next(), found.next()) {
            (checksum, None) => Ok(checksum),
            _ => Err(s3_error!(InvalidRequest, "Expecting a single x-amz-checksum- header.")),
        }
    }

    /// Compares the checksum that a client sent with the `actual` one. The client may omit the number of parts.
    pub(crate) fn verify(&self, actual: &Self) -> S3Result<()> {
        let is_equal = self.value == actual.value || actual.value.split('-').next() == Some(&self.value);
        if is_equal && self.algorithm == actual.algorithm {
            return Ok(());
        }
        Err(s3_error!(BadDigest, "The {} you specified did not match the calculated checksum.", self.algorithm.name()))
    }

    pub(crate) fn kind(&self) -> ChecksumType {
        let is_composite = self.value.contains('-');
        ChecksumType::from_static(if is_composite { ChecksumType::COMPOSITE } else { ChecksumType::FULL_OBJECT })
    }

    /// Adds the checksum and its type to the headers of an answer.
    pub(crate) fn add_to(&self, headers: &mut HeaderMap) {
        let text = |text: &str| HeaderValue::try_from(text).expect("a checksum is ASCII");
        headers.insert(self.algorithm.header_name(), text(&self.value));
        headers.insert("x-amz-checksum-type", text(self.kind().as_str()));
    }
}

pub(crate) fn md5(data: &[u8]) -> [u8; 16] {
    Md5::digest(data).into()
}

/// Compares the header `Content-MD5`, if there is one, with the digest of `data`.
pub(crate) fn verify_md5(headers: &HeaderMap, data: &[u8]) -> S3Result<()> {
    match header(headers, "content-md5").map(|digest| BASE64.decode(digest)) {
        None => Ok(()),
        Some(Ok(digest)) if digest == md5(data) => Ok(()),
        Some(Ok(digest)) if digest.len() == 16 => {
            Err(s3_error!(BadDigest, "The Content-MD5 you specified did not match what we received."))
        }
        Some(_) => Err(s3_error!(InvalidDigest, "The Content-MD5 you specified is not valid.")),
    }
}
