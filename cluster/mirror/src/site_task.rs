//! One write of one site, which owns all that it needs: so nobody has to wait for it.

use ringtail_cassandra::{MirrorReader, MirrorWriter};
use ringtail_checkpoint::SiteReader;
use ringtail_proto::{Generation, HourStart, LogIndex};

use crate::{
    MirroringError,
    notes::NotedSite,
    site_rows::{Rest, SiteRows},
};

/// What a write of a site is made of.
pub(crate) struct SiteTask {
    pub(crate) noted: NotedSite,
    /// The moment that is written.
    pub(crate) rows: SiteReader,
    pub(crate) reader: MirrorReader,
    pub(crate) writer: MirrorWriter,
    /// What entries up to here changed is in the rows. The next change comes by a later entry, and no earlier leader has
    /// written beyond it: so this is the write's time.
    pub(crate) settled: LogIndex,
    pub(crate) noted_since: Option<LogIndex>,
    /// Whose rows the mirror has, if that is known.
    pub(crate) layout: Option<Layout>,
    /// It had no rows when this node began to lead: there is little of it, and hardly any in the mirror.
    pub(crate) is_new: bool,
    pub(crate) piece_bytes_max: u64,
}

/// Replicas lay the open visits of a big site out each in its own way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layout {
    /// The mirror has this replica's, and lists this day of them.
    Own(Option<HourStart>),
    /// It has another one's.
    Foreign,
}

/// What became of it.
#[derive(Debug)]
pub(crate) struct Written {
    pub(crate) noted: NotedSite,
    /// The mirror has what entries up to here changed.
    pub(crate) at: LogIndex,
    /// Whether anything was sent, and whose rows the mirror has now.
    pub(crate) outcome: Result<(bool, Layout), MirroringError>,
}

/// How much of a site is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Extent {
    Changes,
    TakeOver,
    Whole,
    /// It is there already.
    Nothing,
}

impl SiteTask {
    /// Writes the site as it is in the rows.
    pub(crate) async fn run(self) -> Written {
        let last = self.noted.entries.map(|(_, last)| last);
        let at = self.settled.max(last.unwrap_or_default());
        let outcome = self.write(at).await;
        Written {
            noted: self.noted,
            at,
            outcome,
        }
    }

    async fn write(&self, at: LogIndex) -> Result<(bool, Layout), MirroringError> {
        let (rows, changed) = (self.rows.clone(), &self.noted.changed);
        let mut pieces = match self.extent().await? {
            Extent::Nothing => return Ok((false, Layout::Foreign)),
            Extent::Changes => SiteRows::changed(rows, changed)?,
            Extent::TakeOver => SiteRows::taken_over(rows, changed)?,
            Extent::Whole => SiteRows::whole(rows),
        };
        let mut write = self.writer.begin(self.rows.site(), at)?;
        if let Some(Layout::Own(Some(day))) = self.layout {
            write.mark_listed(day);
        }
        let site_row = loop {
            let (piece, rest) = pieces.next(self.piece_bytes_max).await?;
            write.put(piece).await?;
            match rest {
                Rest::Rows(rest) => pieces = rest,
                Rest::SiteRow(site_row) => break site_row,
                Rest::NoSite => return Ok((false, Layout::Own(None))),
            }
        };
        let layout = Layout::Own(write.last_day());
        write.finish(site_row).await?;
        Ok((true, layout))
    }

    /// What the mirror lacks of the site.
    async fn extent(&self) -> Result<Extent, MirroringError> {
        match self.layout {
            Some(Layout::Own(_)) => return Ok(Extent::Changes),
            Some(Layout::Foreign) => return Ok(Extent::TakeOver),
            None => {}
        }
        let site = self.rows.site();
        // What is derived from the archive is written without notes.
        if self.is_new || site.generation != Generation(0) {
            return Ok(Extent::Whole);
        }
        let known = self.reader.written_index(site).await?;
        Ok(match (known, self.noted_since) {
            (Some(known), Some(since)) if known >= since => match self.noted.entries {
                Some((_, last)) if last > known => Extent::TakeOver,
                _ => Extent::Nothing,
            },
            _ => Extent::Whole,
        })
    }
}
