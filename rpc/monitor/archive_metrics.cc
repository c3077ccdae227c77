#include "rpc/monitor/archive_metrics.h"

#include <cstdint>

#include "rpc/monitor/metric_families.h"

namespace strata::rpc {

std::string ArchiveMetricsText(const node::ArchiveStats& stats) {
  const auto seconds = [](int64_t nanoseconds) {
    return static_cast<double>(nanoseconds) / 1e9;
  };
  Families out;
  out.Gauge("strata_archive_enabled", "Whether this member has --archive-url.",
            !stats.url.empty());
  out.Gauge("strata_archive_uploading",
            "Whether this member is the one that writes the archive.",
            stats.uploading);
  out.Gauge("strata_archive_lag_seconds",
            "Age of the oldest change that cannot be restored from the archive "
            "yet; 0 if there is none.",
            seconds(stats.lag.count()));
  out.Gauge("strata_archive_revision",
            "Newest revision that can be restored from the archive.",
            stats.revision.value());
  out.Gauge("strata_archive_backlog_bytes",
            "Memory used by changes that are not yet archived.",
            stats.backlog_bytes);
  out.Gauge("strata_archive_last_entry_timestamp_seconds",
            "When the newest archived entry was applied, in Unix time.",
            seconds(stats.last_entry_time));
  out.Gauge("strata_archive_last_base_timestamp_seconds",
            "When the newest base was taken, in Unix time; 0 if there is none.",
            seconds(stats.last_base_time));
  out.Gauge("strata_archive_last_verified_timestamp_seconds",
            "When stratautl archive verify last succeeded, in Unix time; 0 if "
            "it never has.",
            seconds(stats.last_verified_time));
  out.Gauge("strata_archive_broken",
            "Whether the chain from the newest base is incomplete or has "
            "failed a verification.",
            stats.broken);
  out.Gauge("strata_archive_verify_failed",
            "Whether the last stratautl archive verify found a problem.",
            stats.verify_failed);
  out.Gauge("strata_archive_replaced",
            "Whether a restore or a promotion has replaced this cluster.",
            !stats.replaced.ok());
  out.Counter("strata_archive_breaks_total",
              "Number of times that this member has found the archive broken.",
              stats.breaks);
  out.Counter("strata_archive_gaps_total",
              "Number of gaps that this member has recorded in the archive.",
              stats.gaps);
  out.Counter("strata_archive_timelines_total",
              "Number of timelines that this member has begun.",
              stats.timelines);
  out.Counter("strata_archive_errors_total",
              "Number of failed attempts to read or write the archive.",
              stats.errors);
  out.Counter("strata_archive_uploaded_bytes_total",
              "Bytes that this member has written to the archive.",
              stats.uploaded_bytes);
  return out.Text();
}

}  // namespace strata::rpc
