//! A node's questions to the metadata service about its folder. They wait until the world answers them.

use std::cell::RefCell;

use sextant_meta::state::{FolderRecord, FolderReport};
use sextant_meta::{MetaError, VolumeInfo};
use sextant_segment_store::disk::LocalFuture;
use sextant_segment_store::health::FolderWitness;
use tokio::sync::oneshot::{self, Sender};

pub(crate) enum Question {
    Report(FolderReport, Sender<FolderRecord>),
    Volumes(Sender<Vec<VolumeInfo>>),
}

/// The simulated implementation of [`FolderWitness`].
#[derive(Default)]
pub(crate) struct SimWitness {
    pub(crate) questions: RefCell<Vec<Question>>,
}

impl SimWitness {
    fn ask<T: 'static>(
        &self,
        question: impl FnOnce(Sender<T>) -> Question,
    ) -> LocalFuture<'_, Result<T, MetaError>> {
        let (tell, told) = oneshot::channel();
        self.questions.borrow_mut().push(question(tell));
        Box::pin(
            async move { told.await.map_err(|_| MetaError::Unavailable { reason: "no answer".to_owned() }) },
        )
    }
}

impl FolderWitness for SimWitness {
    fn report(&self, report: FolderReport) -> LocalFuture<'_, Result<FolderRecord, MetaError>> {
        self.ask(move |tell| Question::Report(report, tell))
    }

    fn volumes(&self) -> LocalFuture<'_, Result<Vec<VolumeInfo>, MetaError>> {
        self.ask(Question::Volumes)
    }
}
