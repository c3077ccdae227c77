#include "cmd/history/value_search.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <sstream>

#include "base/format.h"
#include "base/strings.h"

namespace strata::history {
namespace {

constexpr size_t kSearchedBytesMax = 1 << 20;

StatusOr<std::string> ReadSearchedText(const std::string& path,
                                       std::istream* standard_input) {
  std::ifstream file;
  if (path != "-") file.open(path, std::ios::binary);
  std::istream& in =
      path == "-" && standard_input != nullptr ? *standard_input : file;
  std::string bytes(kSearchedBytesMax + 1, '\0');
  if (!in || in.read(bytes.data(), std::ssize(bytes)).bad())
    return InvalidArgumentError(
        Format("cannot read {}: {}", path, std::strerror(errno)));
  bytes.resize(in.gcount());
  if (bytes.size() > kSearchedBytesMax)
    return InvalidArgumentError(
        Format("{} has more than 1 MiB; search for a part of it", path));
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff"))
    return InvalidArgumentError(
        Format("{} is in UTF-16; save it as UTF-8", path));
  if (bytes.starts_with("\xef\xbb\xbf")) bytes.erase(0, 3);
  return bytes;
}

}  // namespace

StatusOr<ValueSearch> ValueSearch::Of(const LogArguments& arguments,
                                      const Screen& screen) {
  if (arguments.contains && arguments.contains_file)
    return InvalidArgumentError("pass --contains or --contains-file, not both");
  std::optional<std::string> text = arguments.contains;
  if (arguments.contains_file) {
    ASSIGN_OR_RETURN(text,
                     ReadSearchedText(*arguments.contains_file, screen.in));
  }
  ValueSearch search;
  if (!text) return search;
  std::ranges::replace(*text, '\r', '\n');
  std::istringstream lines(*text);
  for (std::string line; std::getline(lines, line);) {
    if (!Trimmed(line).empty()) search.lines_.emplace_back(Trimmed(line));
  }
  if (search.active()) return search;
  return InvalidArgumentError("the text to search for is empty");
}

bool ValueSearch::Has(const KeyValue& kv) const {
  size_t at = 0;
  for (const std::string& line : lines_) {
    at = kv.value.find(line, at);
    if (at == std::string_view::npos) return false;
    at += line.size();
  }
  return true;
}

Status ValueSearch::Begin(const Db& db, const KeyBounds& keys, Revision until) {
  if (!active()) return Status::Ok();
  ASSIGN_OR_RETURN(const ReadView view, db.NewPartialView(until));
  Iterator records = view.NewIterator({.begin = keys.begin, .end = keys.end});
  for (const KeyValue& kv : records) {
    if (Has(kv)) unseen_.emplace(kv.mod_revision, kv.key);
  }
  return records.status();
}

bool ValueSearch::Matches(const WatchedChange& change) {
  if (!active()) return true;
  if (change.prev && Has(**change.prev))
    unseen_.emplace((*change.prev)->mod_revision, change.kv->key);
  unseen_.erase({change.kv->mod_revision, std::string(change.kv->key)});
  return !change.is_delete && Has(*change.kv);
}

Status ValueSearch::VisitRest(
    Db* db, const std::function<bool(const WatchedChange&)>& visit) {
  for (const auto& [revision, key] : std::exchange(unseen_, {})) {
    const auto put = db->History(key, {.limit = 1, .revision = revision});
    RETURN_IF_ERROR(put.status());
    if (!put->empty() && !visit(put->front())) break;
  }
  return Status::Ok();
}

}  // namespace strata::history
