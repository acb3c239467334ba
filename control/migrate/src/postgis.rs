//! What a source with PostGIS needs: its own coordinate systems are carried, and shapes that Sextant lacks are found beforehand.

use crate::carry::rows::copy_rows;
use crate::check::CheckReport;
use crate::error::Result;
use crate::migration::Migration;
use crate::server::{OF_USER, RELATIONS, Server};

/// Selects the tables of PostGIS that this module carries.
pub(crate) const CARRIED_TABLES: &str =
    "SELECT unnest(extconfig) FROM pg_extension WHERE extname = 'postgis'";
const COLUMNS: &str = "srid, auth_name, auth_srid, srtext, proj4text";
/// Matches the names of the types that Sextant lacks in a shape's text.
const OMITTED_KINDS: &str = "CIRCULARSTRING|CURVE|SURFACE|TRIANGLE|[[:<:]]TIN";

impl Server {
    /// Returns the schema of PostGIS, and the WHERE clause that selects the user's rows of `spatial_ref_sys`.
    async fn postgis(&mut self) -> Result<Option<(String, String)>> {
        let sql =
            "SELECT extnamespace::regnamespace, extcondition[1] FROM pg_extension WHERE extname = 'postgis'";
        Ok(self.query(sql).await?.first().map(|row| (row.text(0).to_owned(), row.text(1).to_owned())))
    }
}

impl Migration<'_> {
    /// Finds the columns that have curves or surfaces.
    pub(crate) async fn check_shapes(&mut self, report: &mut CheckReport) -> Result<()> {
        let Some((schema, _)) = self.source.postgis().await? else { return Ok(()) };
        let columns = format!(
            "SELECT format('%I.%I', n.nspname, c.relname), format('%I', attname)
             FROM {RELATIONS} JOIN pg_attribute ON attrelid = c.oid JOIN pg_type t ON t.oid = atttypid JOIN pg_extension x ON extnamespace = typnamespace
             WHERE {OF_USER} AND c.relkind = 'r' AND NOT attisdropped AND extname = 'postgis' AND typname IN ('geometry', 'geography')
                 AND {schema}.postgis_typmod_type(atttypmod) ~* '^Geometry|{OMITTED_KINDS}' ORDER BY 1, 2"
        );
        for row in self.source.query(&columns).await? {
            let (table, column) = (row.text(0), row.text(1));
            let kind = format!("{schema}.geometrytype({column})");
            let described = format!(
                "CASE WHEN {kind} LIKE 'GEOMETRYCOLLECTION%' THEN {schema}.st_astext({column}, 0) ELSE {kind} END"
            );
            let problem = match self.scan_source(&format!("SELECT FROM ONLY {table} WHERE {described} ~ '{OMITTED_KINDS}' LIMIT 1")).await? {
                Ok(false) => continue,
                Ok(true) => "it has curves, surfaces or triangles, which Sextant lacks. Convert them with ST_CurveToLine or ST_ForceSFS".to_owned(),
                Err(error) => format!("its shapes could not be checked: {error}"),
            };
            report.add(true, "unsupported", format!("COLUMN {table}.{column}"), problem);
        }
        Ok(())
    }

    /// Gives the target the coordinate systems that users have added in the source.
    pub(crate) async fn carry_reference_systems(&mut self) -> Result<()> {
        let (Some((schema, own)), Some((target_schema, _))) =
            (self.source.postgis().await?, self.target.postgis().await?)
        else {
            return Ok(());
        };
        let (rows, table) =
            (format!("{schema}.spatial_ref_sys {own}"), format!("{target_schema}.spatial_ref_sys"));
        let srids = self.source.column(&format!("SELECT srid FROM {rows}")).await?.join(", ");
        if srids.is_empty() {
            return Ok(());
        }
        self.target.query(&format!("BEGIN; DELETE FROM {table} WHERE srid IN ({srids})")).await?;
        let query = format!("SELECT {COLUMNS} FROM {schema}.spatial_ref_sys WHERE srid IN ({srids})");
        copy_rows((&mut self.source, &query), &mut self.target, &table, COLUMNS).await?;
        self.target.query("COMMIT").await.map(drop)
    }
}
