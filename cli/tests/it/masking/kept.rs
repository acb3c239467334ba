//! Opens the kept data folder of format 32.

use sextant_testkit::installed;

use crate::branches::{connect, done};
use crate::kept_data::{check, unpacked};
use crate::replicas::run;

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_32_keeps_its_labels_and_masks_again() {
    let mut cluster = unpacked("format-32.tar.gz", 24800);
    cluster.start(&[]);
    let main = cluster.connect().await;
    check(
        &main,
        &[(
            "select objname, label from pg_seclabels",
            "people.name|MASKED WITH FUNCTION anon.partial(name, 1, '*', 0)",
        )],
    )
    .await;
    let (url, rows) = (done(&cluster, "branch url staging"), "select * from people order by id");
    check(&connect(&url).await, &[(rows, "1|A*|kept")]).await;
    if installed("pg_dump") {
        run(&main, "insert into people values (2, 'Bob', 'too')").await;
        done(&cluster, "branch reset staging");
        check(&connect(&url).await, &[(rows, "1|A*|kept\n2|B*|too")]).await;
    }
    cluster.sextant(&["check"]).expect("the check finds nothing");
    cluster.stop();
}
