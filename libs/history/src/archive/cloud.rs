//! Opens an archive in S3, Google Cloud Storage or Azure.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, resolve_bucket_region};
use object_store::multipart::MultipartStore;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ClientOptions, ObjectStore, ObjectStoreScheme, azure, gcp};
use url::Url;

use super::s3_settings::S3Settings;
use super::store::{Backend, Kind, StoredArchive};

/// The regions of the buckets that this process has looked up.
static REGIONS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

macro_rules! configured {
    ($builder:expr, $url:expr, $settings:expr) => {
        $settings.iter().filter(|(_, value)| !value.is_empty()).fold(
            $builder.with_url($url.as_str()),
            |builder, (key, value)| match key.to_ascii_lowercase().parse() {
                Ok(key) => builder.with_config(key, value),
                Err(_) => builder,
            },
        )
    };
}

fn backend<S>(built: object_store::Result<S>, prefix: &Path) -> Result<Backend, String>
where
    S: ObjectStore + MultipartStore + Clone,
{
    let store = built.map_err(|error| error.to_string())?;
    let kind = Kind::Cloud(Box::new(PrefixStore::new(store.clone(), prefix.clone())));
    Ok(Backend { store: Box::new(PrefixStore::new(store, prefix.clone())), kind })
}

pub(super) fn open(url: &Url, settings: &[(String, String)]) -> Result<StoredArchive, String> {
    let (_, prefix) = ObjectStoreScheme::parse(url).map_err(|error| error.to_string())?;
    match url.scheme() {
        "s3" => open_s3(url, settings, prefix),
        "gs" => {
            let built = configured!(gcp::GoogleCloudStorageBuilder::new(), url, settings).build();
            // Every object has a generation there, even if the bucket keeps no old versions.
            Ok(StoredArchive::new(backend(built, &prefix)?))
        }
        _ => {
            let built = configured!(azure::MicrosoftAzureBuilder::new(), url, settings).build();
            Ok(StoredArchive { reports_versioning: true, ..StoredArchive::new(backend(built, &prefix)?) })
        }
    }
}

fn open_s3(url: &Url, settings: &[(String, String)], prefix: Path) -> Result<StoredArchive, String> {
    let (s3, bucket) = (S3Settings(settings), url.host_str().unwrap_or_default().to_owned());
    s3.check()?;
    // Some stores lack the bulk call, and each deletion names one object anyway.
    let mut builder = configured!(AmazonS3Builder::new().with_disable_bulk_delete(true), url, settings);
    if s3.lacks_region()
        && let Some(region) = REGIONS.lock().unwrap_or_else(PoisonError::into_inner).get(&bucket)
    {
        builder = builder.with_region(region);
    }
    let opened = StoredArchive::new(backend(builder.clone().build(), &prefix)?);
    let mut archive = StoredArchive { reports_versioning: true, hint: s3.hint(), ..opened };
    if s3.lacks_region() && builder.get_config_value(&AmazonS3ConfigKey::Region).is_none() {
        archive.relocate = Some(Box::new(move || {
            let (builder, bucket, prefix) = (builder.clone(), bucket.clone(), prefix.clone());
            Box::pin(async move {
                let region = resolve_bucket_region(&bucket, &ClientOptions::new()).await.ok()?;
                REGIONS.lock().unwrap_or_else(PoisonError::into_inner).insert(bucket, region.clone());
                // A request that went to the right region may have taken effect, and must not be repeated.
                (region != "us-east-1").then(|| backend(builder.with_region(region).build(), &prefix).ok())?
            })
        }));
    }
    Ok(archive)
}
