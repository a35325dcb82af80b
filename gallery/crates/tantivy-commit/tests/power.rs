//! A program adds documents to a search index, while its machine loses power at times.

use std::error::Error;
use std::fs::{File, create_dir_all};
use std::thread::sleep;
use std::time::Duration;

use tantivy::directory::MmapDirectory;
use tantivy::schema::{STORED, Schema};
use tantivy::{Index, IndexWriter, doc};
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::program;
use tumult_sim::{Observed, Sim};

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn add_documents(committed: &Observed<u64>) -> Result<(), Box<dyn Error>> {
    create_dir_all("/index")?;
    File::open("/")?.sync_all()?;
    let mut schema = Schema::builder();
    let number = schema.add_u64_field("number", STORED);
    let index = Index::open_or_create(MmapDirectory::open("/index")?, schema.build())?;
    let count = index.reader()?.searcher().num_docs();
    assert!(count >= committed.get(), "{count} of {} documents are left", committed.get());
    let mut writer: IndexWriter = index.writer_with_num_threads(1, 15_000_000)?;
    for n in count..20 {
        writer.add_document(doc!(number => n))?;
        writer.commit()?;
        committed.update(|committed| *committed = n + 1);
        sleep(ms(10));
    }
    Ok(())
}

#[tumult_sim::test]
fn committed_documents_are_kept(sim: &mut Sim) {
    let committed = sim.observe("committed documents", 0);
    sim.client("indexer", program(move || add_documents(&committed)));
    let crashes = Profile::default().only([FaultKind::Kill, FaultKind::PowerLoss, FaultKind::Restart]);
    sim.draw_faults(crashes.every(ms(200)).lasting(ms(10), ms(100)), ms(500));
    sim.run();
}
