#include "library/plugin_check/trial.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "base/host/threads.h"

namespace strata::kit {
namespace {

std::string Abbreviated(std::string_view bytes) {
  std::string text(bytes.substr(0, 32));
  std::replace_if(
      text.begin(), text.end(),
      [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  return Format("\"{}\" ({} bytes)", text, bytes.size());
}

}  // namespace

Trial::Trial(ReplicationFactory factory, std::string log, std::string directory,
             ReplicationCheckOptions options)
    : factory_(std::move(factory)),
      log_(std::move(log)),
      directory_(std::move(directory)),
      options_(std::move(options)) {}

StatusOr<Instance> Trial::Connect() {
  MutexLock lock(&mutex_);
  Instance instance = factory_(log_);
  if (instance == nullptr) return Violation("the factory returned null");
  instances_.push_back(instance);
  return instance;
}

StatusOr<std::vector<Instance>> Trial::Connect(int count) {
  std::vector<Instance> instances(count);
  for (Instance& instance : instances) {
    ASSIGN_OR_RETURN(instance, Connect());
  }
  return instances;
}

void Trial::StopAll() {
  MutexLock lock(&mutex_);
  for (const std::weak_ptr<Replication>& weak : instances_) {
    if (const Instance instance = weak.lock()) instance->Stop();
  }
}

Status Trial::Eventually(const std::function<StatusOr<bool>()>& condition,
                         const std::string& otherwise) const {
  const Time deadline = Now() + options_.patience;
  while (true) {
    const bool is_last_try = Now() >= deadline;
    ASSIGN_OR_RETURN(const bool holds, condition());
    if (holds) return Status::Ok();
    if (is_last_try) return Violation(otherwise);
    SleepFor(std::chrono::milliseconds(10));
  }
}

StatusOr<Texts> Trial::ReadUpTo(Replication& log, uint64_t after,
                                uint64_t last) const {
  Texts texts;
  while (after + texts.size() < last) {
    const uint64_t position = after + texts.size();
    const auto read = [&]() -> StatusOr<bool> {
      const auto entries =
          log.Read(position, 1 << 20, std::chrono::milliseconds(50));
      RETURN_IF_ERROR(
          entries.status().WithContext(Format("Read after {}", position)));
      RETURN_IF_ERROR(Collect(*entries, position, &texts));
      return !entries->empty();
    };
    RETURN_IF_ERROR(Eventually(
        read, Format("Read does not return committed entry {}", position + 1)));
  }
  return texts;
}

Status Trial::ExpectEntries(Replication& log, uint64_t after,
                            const Texts& expected) const {
  RETURN_IF_ERROR(ExpectLastIndex(log, after + expected.size()));
  ASSIGN_OR_RETURN(const Texts found,
                   ReadUpTo(log, after, after + expected.size()));
  return ExpectSame(found, expected, after);
}

Status Violation(std::string message) {
  return InternalError(std::move(message));
}

Texts NumberedEntries(int count) {
  Texts texts;
  for (int i = 1; i <= count; ++i) {
    texts.push_back(Format("entry {}", i));
  }
  return texts;
}

Status AppendTexts(Replication& log, const Texts& entries) {
  const std::vector<std::string_view> views(entries.begin(), entries.end());
  return log.Append(views).WithContext("Append");
}

Status Collect(const std::vector<Replication::Entry>& entries, uint64_t after,
               Texts* texts) {
  for (const Replication::Entry& entry : entries) {
    if (entry.index != ++after) {
      return Violation(
          Format("Read returned index {} instead of {}", entry.index, after));
    }
    texts->push_back(entry.bytes);
  }
  return Status::Ok();
}

Status ExpectLastIndex(Replication& log, uint64_t expected) {
  const StatusOr<uint64_t> last = log.LastIndex();
  RETURN_IF_ERROR(last.status().WithContext("LastIndex"));
  if (*last == expected) return Status::Ok();
  return Violation(
      Format("LastIndex returned {} after {} entries were committed", *last,
             expected));
}

Status ExpectSame(const Texts& found, const Texts& expected, uint64_t after) {
  const auto [left, right] = std::mismatch(found.begin(), found.end(),
                                           expected.begin(), expected.end());
  if (left == found.end() && right == expected.end()) return Status::Ok();
  return Violation(Format(
      "index {} has {} instead of {}", after + 1 + (left - found.begin()),
      left == found.end() ? "nothing" : Abbreviated(*left),
      right == expected.end() ? "nothing" : Abbreviated(*right)));
}

}  // namespace strata::kit
