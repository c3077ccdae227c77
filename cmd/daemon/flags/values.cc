#include "cmd/daemon/flags/values.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::daemon {

void AddList(const std::string& name, std::vector<std::string>* target,
             const std::string& help, line::Flags* flags) {
  flags->AddCustom(name, "", help, line::Store(target, text::ParseList));
}

void AddUrls(const std::string& name, std::vector<std::string>* target,
             const std::string& help, line::Flags* flags) {
  const auto set = [target](const std::string& value) {
    ASSIGN_OR_RETURN(std::vector<std::string> urls, ParseUrls(value));
    if (!urls.empty()) *target = std::move(urls);
    return Status::Ok();
  };
  flags->AddCustom(name, target->empty() ? "" : target->front(), help, set);
}

StatusOr<std::vector<std::string>> ParseUrls(std::string_view text) {
  std::vector<std::string> urls;
  for (const std::string& part : text::ParseList(text)) {
    ASSIGN_OR_RETURN(std::string url, server::ParseUrl(part));
    urls.push_back(std::move(url));
  }
  std::ranges::sort(urls);
  urls.erase(std::unique(urls.begin(), urls.end()), urls.end());
  return urls;
}

std::string TidyInitialCluster(std::string_view text) {
  std::vector<std::string> pairs = text::ParseList(ToUtf8(text));
  for (std::string& pair : pairs) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos) continue;
    const auto url = server::ParseUrl(Trimmed(pair.substr(equals + 1)));
    if (url.ok()) pair = Trimmed(pair.substr(0, equals)) + "=" + *url;
  }
  return Join(pairs, ",");
}

StatusOr<node::AutoCompaction> ParseCompaction(
    const std::string& mode, const std::string& retention,
    std::vector<std::string>* warnings) {
  const bool by_revision = Lower(mode) == "revision";
  if (!mode.empty() && Lower(mode) != "periodic" && !by_revision) {
    return InvalidArgumentError(
        Format("unknown auto-compaction-mode {}", Quoted(mode)));
  }
  node::AutoCompaction keep;
  if (retention.empty()) return keep;
  const bool plain =
      retention.find_first_not_of("0123456789") == std::string::npos;
  if (plain && by_revision) {
    const auto count = line::ParseInt(retention, 10);
    if (!count.ok()) return line::RangeError();
    keep.revisions = *count;
    return keep;
  }
  RETURN_IF_ERROR(
      RefuseCapitalM(retention).WithContext("auto-compaction-retention"));
  const StatusOr<Duration> period =
      line::ParseDuration(retention + (plain ? "h" : ""));
  if (!period.ok() || *period < Duration::zero()) {
    return InvalidArgumentError(Format(
        "auto-compaction-retention {} is not a valid {}", Quoted(retention),
        by_revision ? "number of revisions" : "duration"));
  }
  if (!by_revision) {
    keep.period = *period;
    return keep;
  }
  // etcd counts as many revisions as the duration has nanoseconds.
  keep.revisions = period->count();
  warnings->push_back(
      Format("auto-compaction-retention {} keeps {} revisions, so nothing is "
             "compacted: a duration needs --auto-compaction-mode=periodic",
             Quoted(retention), keep.revisions));
  return keep;
}

}  // namespace strata::daemon
