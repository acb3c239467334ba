//! An archive stored in a local folder or in a cloud object store.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use object_store::local::LocalFileSystem;
use object_store::multipart::MultipartStore;
use object_store::path::Path;
use object_store::{Error, MultipartUpload, ObjectStore, ObjectStoreExt, PutMode, PutPayload};
use url::Url;

#[cfg(feature = "clouds")]
use super::cloud::open as open_cloud;
use super::multipart::{self, RecordedUpload};
use super::{Archive, ArchiveError, ArchiveFuture, Listing, LocalFuture, ObjectInfo, Upload};
use crate::name::{volume_folder, volume_of};

/// The prefixes of the environment variables that configure the cloud stores, as used by the providers' own tools.
const SETTINGS: [&str; 3] = ["AWS_", "AZURE_", "GOOGLE_"];

/// The maximum number of attempts for a write that conflicts with a concurrent write.
const CONFLICTS_MAX: usize = 3;

/// Looks for the place at which a store really is, such as a bucket's region. Returns `None` unless that is another one.
type Relocate = Box<dyn Fn() -> LocalFuture<'static, Option<Backend>> + Send + Sync>;

/// An [`Archive`] stored in a local folder or in a cloud object store.
pub struct StoredArchive {
    pub(super) first: Backend,
    /// It is called after a request has failed, until it has found a backend.
    pub(super) relocate: Option<Relocate>,
    pub(super) relocated: OnceLock<Backend>,
    /// A sentence about the configuration, which is added to errors.
    pub(super) hint: Option<&'static str>,
    /// Whether the store gives objects a version only if it keeps deleted ones.
    pub(super) reports_versioning: bool,
    pub(super) is_versioned: AtomicBool,
}

pub(super) struct Backend {
    pub(super) store: Box<dyn ObjectStore>,
    pub(super) kind: Kind,
}

/// The kind of store, which determines where the parts of unfinished uploads are held.
pub(super) enum Kind {
    /// A local folder: the parts are in files next to the objects.
    Folder(PathBuf),
    /// A cloud store: the provider holds the parts.
    #[cfg_attr(
        not(feature = "clouds"),
        expect(dead_code, reason = "only builds with that feature open a cloud")
    )]
    Cloud(Box<dyn MultipartStore>),
}

impl std::fmt::Debug for StoredArchive {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "StoredArchive({})", self.backend().store)
    }
}

#[cfg(not(feature = "clouds"))]
fn open_cloud(_: &Url, _: &[(String, String)]) -> Result<StoredArchive, String> {
    Err("this build supports only folder archives; object stores need the feature `clouds`".to_owned())
}

/// Whether a file is a staging file of the `object_store` library: `NAME#NUMBER`.
fn is_staged(name: &str) -> bool {
    name.split_once('#').is_some_and(|(_, number)| number.parse::<u64>().is_ok())
}

/// Lists a volume's folder, which has a subfolder for each protection group.
#[expect(
    clippy::disallowed_methods,
    reason = "the library opens every subfolder, which is too slow for thousands of them"
)]
fn list_volume_folder(folder: &std::path::Path) -> std::io::Result<Listing> {
    let mut listing = Listing::default();
    let entries = match std::fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(listing),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        let Some(name) = entry.file_name().into_string().ok().filter(|name| !is_staged(name)) else {
            continue;
        };
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            listing.folders.push(name);
            continue;
        }
        // `Path::metadata` follows symbolic links, unlike `DirEntry::metadata`.
        match entry.path().metadata() {
            Ok(found) if found.is_dir() => listing.folders.push(name),
            Ok(found) => {
                let modified = u64::try_from(found.mtime()).unwrap_or(0);
                listing.objects.push(ObjectInfo { name, bytes: found.len(), modified });
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    listing.objects.sort_by(|a, b| a.name.cmp(&b.name));
    listing.folders.sort_unstable();
    Ok(listing)
}

/// Deletes the staging files that were last modified before `before`.
#[expect(clippy::disallowed_methods, reason = "the library neither lists nor deletes these files")]
fn discard_staged(folder: &std::path::Path, before: u64) -> std::io::Result<usize> {
    let mut discarded = 0;
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        if is_staged(&entry.file_name().to_string_lossy())
            && u64::try_from(entry.metadata()?.mtime()).is_ok_and(|written| written < before)
        {
            std::fs::remove_file(entry.path())?;
            discarded += 1;
        }
    }
    Ok(discarded)
}

impl StoredArchive {
    /// Opens a folder (a path or `file://`), `s3://BUCKET/PATH`, `gs://BUCKET/PATH` or `az://CONTAINER/PATH`. Credentials, region
    /// and endpoint come from `settings`, which are environment variables. No request is sent; use [`super::probe`] to test the
    /// store.
    pub fn open(
        address: &str,
        settings: impl IntoIterator<Item = (String, String)>,
    ) -> Result<StoredArchive, ArchiveError> {
        let bad = |why: String| ArchiveError::Address { address: address.to_owned(), why };
        let url = match Url::parse(address) {
            Ok(url) if url.scheme() != "file" => url,
            Ok(url) => {
                let folder = url.to_file_path().map_err(|()| bad("it is not a local path".to_owned()))?;
                return StoredArchive::open_folder(&folder);
            }
            Err(url::ParseError::RelativeUrlWithoutBase) => {
                return StoredArchive::open_folder(std::path::Path::new(address));
            }
            Err(error) => return Err(bad(error.to_string())),
        };
        if !matches!(url.scheme(), "s3" | "gs" | "az") {
            return Err(bad("expected a folder or an s3://, gs:// or az:// URL".to_owned()));
        }
        let settings =
            settings.into_iter().filter(|(key, _)| SETTINGS.iter().any(|cloud| key.starts_with(cloud)));
        open_cloud(&url, &settings.collect::<Vec<_>>()).map_err(bad)
    }

    /// Like [`StoredArchive::open`], with the settings taken from this process's environment.
    pub fn from_environment(address: &str) -> Result<StoredArchive, ArchiveError> {
        let settings = std::env::vars_os();
        let text = |(key, value): (OsString, OsString)| key.into_string().ok().zip(value.into_string().ok());
        StoredArchive::open(address, settings.filter_map(text))
    }

    /// Opens a folder, which must exist, so that an unmounted share is not mistaken for an empty archive.
    pub fn open_folder(folder: &std::path::Path) -> Result<StoredArchive, ArchiveError> {
        let store = LocalFileSystem::new_with_prefix(folder).map_err(|error| ArchiveError::Address {
            address: folder.display().to_string(),
            // Prefer the OS error, because the `object_store` message obscures the usual cause: a missing
            // folder.
            why: folder.canonicalize().err().map_or_else(|| error.to_string(), |cause| cause.to_string()),
        })?;
        // With fsync, a write is acknowledged only after the object is on disk.
        Ok(StoredArchive::new(Backend {
            store: Box::new(store.with_fsync(true)),
            kind: Kind::Folder(folder.to_owned()),
        }))
    }

    pub(super) fn new(first: Backend) -> StoredArchive {
        let (relocated, is_versioned) = Default::default();
        StoredArchive {
            first,
            relocate: None,
            relocated,
            hint: None,
            reports_versioning: false,
            is_versioned,
        }
    }

    fn backend(&self) -> &Backend {
        self.relocated.get().unwrap_or(&self.first)
    }

    /// Makes a request, and repeats it if it has failed because the store is elsewhere.
    async fn request<'a, T>(
        &'a self,
        request: impl AsyncFn(&'a Backend) -> Result<T, ArchiveError>,
    ) -> Result<T, ArchiveError> {
        let backend = self.backend();
        let mut outcome = request(backend).await;
        if let (Err(ArchiveError::Unclear { .. }), Some(relocate)) = (&outcome, &self.relocate)
            && std::ptr::eq(backend, &self.first)
            && let Some(found) = relocate().await
        {
            outcome = request(self.relocated.get_or_init(|| found)).await;
        }
        if let (Err(ArchiveError::Unclear { why, .. } | ArchiveError::Refused { why, .. }), Some(hint)) =
            (&mut outcome, self.hint)
        {
            *why = format!("{why}. {hint}");
        }
        outcome
    }

    async fn create_new(
        &self,
        Backend { store, .. }: &Backend,
        object: &str,
        bytes: &Bytes,
    ) -> Result<(), ArchiveError> {
        let (path, payload) = (path(object)?, PutPayload::from(bytes.clone()));
        let put = async || {
            let written = store.put_opts(&path, payload.clone(), PutMode::Create.into()).await?;
            // S3 writes "null" while versioning is suspended.
            self.is_versioned
                .store(self.reports_versioning && written.version.is_some_and(|id| id != "null"), Relaxed);
            Ok(())
        };
        create_despite_conflicts(object, put, async || store.head(&path).await.map(drop)).await
    }
}

impl Backend {
    async fn list(&self, folder: &str) -> Result<Listing, ArchiveError> {
        if let Kind::Folder(root) = &self.kind
            && volume_of(folder).is_some_and(|(cluster, volume)| volume_folder(cluster, volume) == folder)
        {
            let unclear = |error: std::io::Error| ArchiveError::Unclear {
                object: folder.to_owned(),
                why: error.to_string(),
            };
            return list_volume_folder(&root.join(folder)).map_err(unclear);
        }
        let found = self.store.list_with_delimiter(Some(&path(folder)?)).await.map_err(answer(folder))?;
        let last = |path: &Path| path.filename().unwrap_or_default().to_owned();
        let mut objects: Vec<_> = found
            .objects
            .iter()
            .map(|meta| ObjectInfo {
                name: last(&meta.location),
                bytes: meta.size,
                modified: u64::try_from(meta.last_modified.timestamp()).unwrap_or(0),
            })
            .collect();
        let mut folders: Vec<_> = found.common_prefixes.iter().map(last).collect();
        objects.sort_by(|a, b| a.name.cmp(&b.name));
        folders.sort();
        Ok(Listing { objects, folders })
    }

    async fn read_range(&self, object: &str, range: Range<u64>) -> Result<Bytes, ArchiveError> {
        let (path, wanted) = (path(object)?, range.end.saturating_sub(range.start));
        let short = || ArchiveError::Short { object: object.to_owned(), end: range.end };
        // The library rejects an empty range, but objects may be empty: Azure's uploads have an empty ID.
        if wanted == 0 {
            let size = self.store.head(&path).await.map_err(answer(object))?.size;
            return if size < range.end { Err(short()) } else { Ok(Bytes::new()) };
        }
        match self.store.get_range(&path, range.clone()).await {
            Ok(bytes) if bytes.len() as u64 == wanted => Ok(bytes),
            Ok(_) => Err(short()),
            Err(error) => match answer(object)(error) {
                // Stores differ in how they report a range past the end of the object, so check the object's size.
                unclear @ ArchiveError::Unclear { .. } => match self.store.head(&path).await {
                    Ok(meta) if meta.size < range.end => Err(short()),
                    _ => Err(unclear),
                },
                clear => Err(clear),
            },
        }
    }
}

/// Creates an object with the conditional write `put`. S3 rejects such a write with 409 while another write is in progress,
/// although that write may still fail. The library reports this as "already exists", so `head` checks whether the object really
/// exists.
async fn create_despite_conflicts(
    object: &str,
    put: impl AsyncFn() -> Result<(), Error>,
    head: impl AsyncFn() -> Result<(), Error>,
) -> Result<(), ArchiveError> {
    for _ in 0..CONFLICTS_MAX {
        match put().await.map_err(answer(object)) {
            Err(exists @ ArchiveError::Exists { .. }) => match head().await {
                Ok(()) => return Err(exists),
                Err(Error::NotFound { .. }) => {}
                Err(error) => return Err(answer(object)(error)),
            },
            created => return created,
        }
    }
    let why = "the store reports a conflict with another write, but the object does not exist".to_owned();
    Err(ArchiveError::Unclear { object: object.to_owned(), why })
}

pub(super) fn path(object: &str) -> Result<Path, ArchiveError> {
    let bad = |error: object_store::path::Error| ArchiveError::Address {
        address: object.to_owned(),
        why: error.to_string(),
    };
    Path::parse(object).map_err(bad)
}

/// Returns a function that converts an `object_store` error for `object` into an [`ArchiveError`].
pub(super) fn answer(object: &str) -> impl Fn(Error) -> ArchiveError + use<> {
    let object = object.to_owned();
    move |error| {
        let (object, why) = (object.clone(), error.to_string());
        match error {
            Error::AlreadyExists { .. } | Error::Precondition { .. } => ArchiveError::Exists { object },
            Error::NotFound { .. } => ArchiveError::Missing { object },
            Error::PermissionDenied { .. } | Error::Unauthenticated { .. } => {
                ArchiveError::Refused { object, why }
            }
            _ => ArchiveError::Unclear { object, why },
        }
    }
}

impl Archive for StoredArchive {
    fn create<'a>(&'a self, object: &'a str, bytes: Bytes) -> ArchiveFuture<'a, ()> {
        Box::pin(self.request(async move |backend| self.create_new(backend, object, &bytes).await))
    }

    fn remove_empty_folder(&self, folder: &str) {
        if let Kind::Folder(root) = &self.first.kind {
            // A directory that remains holds no data.
            let _ = std::fs::remove_dir(root.join(folder));
        }
    }

    fn discard_uploads<'a>(&'a self, folder: &'a str, before: u64) -> ArchiveFuture<'a, usize> {
        Box::pin(async move {
            match &self.backend().kind {
                Kind::Cloud(store) => multipart::discard(self, &**store, folder, before).await,
                Kind::Folder(root) => discard_staged(&root.join(folder), before).map_err(|error| {
                    ArchiveError::Unclear { object: folder.to_owned(), why: error.to_string() }
                }),
            }
        })
    }

    fn upload<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, Box<dyn Upload + 'a>> {
        Box::pin(async move {
            if let Kind::Cloud(store) = &self.backend().kind {
                return Ok(Box::new(RecordedUpload::begin(self, &**store, object).await?) as Box<dyn Upload>);
            }
            let parts = self.first.store.put_multipart(&path(object)?).await.map_err(answer(object))?;
            Ok(Box::new(Parts { object, parts }) as Box<dyn Upload>)
        })
    }

    fn read<'a>(&'a self, object: &'a str, range: Range<u64>) -> ArchiveFuture<'a, Bytes> {
        Box::pin(self.request(async move |backend| backend.read_range(object, range.clone()).await))
    }

    fn list<'a>(&'a self, folder: &'a str) -> ArchiveFuture<'a, Listing> {
        Box::pin(self.request(async move |backend| backend.list(folder).await))
    }

    fn delete<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, ()> {
        Box::pin(self.request(async move |backend| {
            match backend.store.delete(&path(object)?).await.map_err(answer(object)) {
                Err(ArchiveError::Missing { .. }) => Ok(()),
                answer => answer,
            }
        }))
    }

    fn keeps_deleted_objects(&self) -> bool {
        self.is_versioned.load(Relaxed)
    }
}

/// A multipart upload into a local folder.
struct Parts<'a> {
    object: &'a str,
    parts: Box<dyn MultipartUpload>,
}

impl Upload for Parts<'_> {
    fn part(&mut self, bytes: Bytes) -> ArchiveFuture<'_, ()> {
        let (part, answer) = (self.parts.put_part(bytes.into()), answer(self.object));
        Box::pin(async move { part.await.map_err(answer) })
    }

    fn finish(&mut self) -> ArchiveFuture<'_, ()> {
        Box::pin(async move { self.parts.complete().await.map(drop).map_err(answer(self.object)) })
    }

    fn abandon(&mut self) -> ArchiveFuture<'_, ()> {
        Box::pin(async move { self.parts.abort().await.map_err(answer(self.object)) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::{UPLOAD_PART_BYTES, probe};
    use crate::testing::block_on;

    fn open(address: &str) -> Result<StoredArchive, ArchiveError> {
        StoredArchive::open(address, [])
    }

    #[test]
    fn a_folder_keeps_what_the_history_relies_on() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().to_str().expect("UTF-8");
        for address in [path.to_owned(), format!("file://{path}")] {
            let archive = open(&address).expect("a folder is an archive");
            block_on(probe(&archive, 7)).expect("suitable");
            assert_eq!(block_on(archive.list("")), Ok(Listing::default()), "the probe leaves nothing behind");
        }
    }

    #[test]
    fn a_volume_folder_is_listed_as_the_library_lists_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let archive = StoredArchive::open_folder(folder.path()).expect("a folder is an archive");
        let volume = volume_folder(sextant_redo::ClusterId(1), sextant_redo::VolumeId(2));
        block_on(async {
            assert_eq!(archive.list(&volume).await, Ok(Listing::default()));
            for name in ["two", "one", "b/deep", "a/deep"] {
                archive.create(&format!("{volume}/{name}"), Bytes::from(name)).await.expect("created");
            }
            let (root, unfinished) = (folder.path().join(&volume), format!("{volume}/unfinished"));
            let _upload = archive.upload(&unfinished).await.expect("begun");
            std::os::unix::fs::symlink(root.join("a"), root.join("c")).expect("linked");
            let listing = archive.list(&volume).await.expect("listed");
            assert_eq!((listing.objects.len(), listing.folders.len()), (2, 3));
            assert_eq!(StoredArchive::open_folder(&root).expect("exists").list("").await, Ok(listing));
        });
    }

    #[test]
    fn objects_of_a_folder_are_listed_read_and_deleted() {
        let folder = tempfile::tempdir().expect("a folder");
        let archive = StoredArchive::open_folder(folder.path()).expect("a folder is an archive");
        block_on(async {
            assert_eq!(archive.list("a/b").await, Ok(Listing::default()));
            archive.create("a/b/two", Bytes::from_static(b"22")).await.expect("created");
            archive.create("a/b/one", Bytes::from_static(b"1234")).await.expect("created");
            archive.create("a/b/c/deep", Bytes::new()).await.expect("created");
            let listing = archive.list("a/b").await.expect("listed");
            let names: Vec<_> = listing.objects.iter().map(|o| (&o.name[..], o.bytes)).collect();
            assert_eq!((names, &listing.folders[..]), (vec![("one", 4), ("two", 2)], &["c".to_owned()][..]));
            assert!(listing.objects[0].modified > 1_600_000_000);
            assert_eq!(archive.read("a/b/one", 1..3).await, Ok(Bytes::from_static(b"23")));
            for range in [2..5, 4..6, 9..10] {
                let read = archive.read("a/b/one", range.clone()).await;
                assert!(matches!(read, Err(ArchiveError::Short { .. })), "{range:?}: {read:?}");
            }
            archive.delete("a/b/one").await.expect("deleted");
            archive.delete("a/b/one").await.expect("gone is as good");
            assert!(matches!(archive.read("a/b/one", 0..1).await, Err(ArchiveError::Missing { .. })));
        });
    }

    #[test]
    fn the_record_of_an_upload_with_an_empty_id_is_read() {
        let folder = tempfile::tempdir().expect("a folder");
        let archive = StoredArchive::open_folder(folder.path()).expect("a folder is an archive");
        block_on(async {
            archive.create("a/upload-x", Bytes::new()).await.expect("created");
            assert_eq!(archive.whole("a/upload-x", 0).await, Ok(Bytes::new()));
            assert!(matches!(archive.whole("a/upload-y", 0).await, Err(ArchiveError::Missing { .. })));
        });
    }

    #[test]
    fn an_object_in_parts_is_there_once_it_is_finished() {
        let folder = tempfile::tempdir().expect("a folder");
        let archive = StoredArchive::open_folder(folder.path()).expect("a folder is an archive");
        let (first, last) = (Bytes::from(vec![1; UPLOAD_PART_BYTES]), Bytes::from_static(b"last"));
        block_on(async {
            for finish in [false, true] {
                let mut upload = archive.upload("a/large").await.expect("begun");
                upload.part(first.clone()).await.expect("taken");
                upload.part(last.clone()).await.expect("taken");
                assert_eq!(archive.list("a").await, Ok(Listing::default()));
                let ended = if finish { upload.finish().await } else { upload.abandon().await };
                ended.expect("ended");
                assert_eq!(archive.list("a").await.expect("listed").objects.len(), usize::from(finish));
            }
            let (end, len) = (UPLOAD_PART_BYTES as u64, UPLOAD_PART_BYTES as u64 + 4);
            assert_eq!(archive.read("a/large", end..len).await, Ok(last));
            assert_eq!(archive.read("a/large", end - 1..end).await, Ok(first.slice(..1)));
        });
    }

    #[test]
    #[expect(clippy::disallowed_methods, reason = "the archive does not list staged files")]
    fn the_parts_that_a_dead_process_left_in_a_folder_are_discarded() {
        let folder = tempfile::tempdir().expect("a folder");
        let archive = StoredArchive::open_folder(folder.path()).expect("a folder is an archive");
        block_on(async {
            archive.create("a/whole", Bytes::from_static(b"stays")).await.expect("created");
            std::mem::forget(archive.upload("a/large").await.expect("begun"));
            assert_eq!(archive.discard_uploads("a", 0).await, Ok(0));
            assert_eq!(archive.discard_uploads("a", u64::MAX).await, Ok(1));
        });
        assert_eq!(std::fs::read_dir(folder.path().join("a")).expect("a folder").count(), 1);
    }

    /// Creates an object in a mock store that returns these HTTP statuses in turn. Returns the result and the
    /// requests that were made.
    fn create_with_statuses(statuses: &[u16]) -> (Result<(), ArchiveError>, String) {
        let requests = std::cell::RefCell::new(Vec::new());
        let respond = |method: &'static str| {
            let status = statuses[requests.borrow().len()];
            requests.borrow_mut().push(method);
            let (path, source) = ("a/run".to_owned(), status.to_string().into());
            match status {
                200 => Ok(()),
                404 => Err(Error::NotFound { path, source }),
                409 | 412 => Err(Error::AlreadyExists { path, source }),
                _ => Err(Error::Generic { store: "S3", source }),
            }
        };
        let created =
            block_on(create_despite_conflicts("a/run", async || respond("PUT"), async || respond("HEAD")));
        (created, requests.into_inner().join(" "))
    }

    #[test]
    fn a_conflict_in_s3_is_not_taken_for_a_stored_object() {
        assert_eq!(create_with_statuses(&[200]), (Ok(()), "PUT".to_owned()));
        assert_eq!(create_with_statuses(&[409, 404, 200]), (Ok(()), "PUT HEAD PUT".to_owned()));
        for stored in [&[409, 200][..], &[409, 404, 412, 200]] {
            assert!(matches!(create_with_statuses(stored).0, Err(ArchiveError::Exists { .. })), "{stored:?}");
        }
        for unknown in [&[409, 503][..], &[409, 404, 409, 404, 409, 404]] {
            assert!(
                matches!(create_with_statuses(unknown).0, Err(ArchiveError::Unclear { .. })),
                "{unknown:?}"
            );
        }
    }

    #[test]
    fn a_name_that_is_taken_by_a_folder_is_not_a_stored_object() {
        let folder = tempfile::tempdir().expect("a folder");
        let archive = StoredArchive::open_folder(folder.path()).expect("a folder is an archive");
        block_on(archive.create("a/run/inner", Bytes::new())).expect("created");
        let created = block_on(archive.create("a/run", Bytes::from_static(b"run")));
        assert!(matches!(created, Err(ArchiveError::Unclear { .. })), "{created:?}");
    }

    #[test]
    fn a_request_follows_a_store_that_is_elsewhere() {
        let (wrong, right) = (tempfile::tempdir().expect("a folder"), tempfile::tempdir().expect("a folder"));
        let (mut archive, path) =
            (StoredArchive::open_folder(wrong.path()).expect("exists"), right.path().to_owned());
        // A file in place of the folder makes the requests fail.
        block_on(archive.create("a", Bytes::new())).expect("created");
        archive.hint = Some("Check the region");
        let failed =
            block_on(archive.create("a/run", Bytes::new())).expect_err("nothing looks for the store");
        assert!(failed.to_string().ends_with(". Check the region"), "{failed}");
        archive.relocate = Some(Box::new(move || {
            Box::pin(std::future::ready(StoredArchive::open_folder(&path).ok().map(|it| it.first)))
        }));
        block_on(archive.create("a/run", Bytes::from_static(b"run"))).expect("created elsewhere");
        assert!(right.path().join("a/run").is_file());
        assert_eq!(block_on(archive.read("a/run", 0..3)), Ok(Bytes::from_static(b"run")));
    }

    #[cfg(not(feature = "clouds"))]
    #[test]
    fn a_build_without_clouds_says_so() {
        for address in ["s3://bucket/path", "gs://bucket/path", "az://container/path"] {
            let error = open(address).expect_err(address).to_string();
            assert!(error.contains(address) && error.contains("`clouds`"), "{error}");
        }
    }

    #[test]
    fn an_address_that_leads_nowhere_is_refused_by_name() {
        for address in
            ["/no/such/folder", "ftp://host/path", "http://host/path", "memory:///", "s3:", "file://host/x"]
        {
            let error = open(address).expect_err(address);
            assert!(matches!(error, ArchiveError::Address { .. }), "{address}: {error}");
        }
    }
}
