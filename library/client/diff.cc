#include "library/client/diff.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <ranges>
#include <utility>
#include <variant>
#include <vector>

#include "engine/key_bounds.h"
#include "library/client/deadlines.h"
#include "library/client/keep.h"
#include "library/db/diff.h"
#include "library/db/keep.h"
#include "library/db/reads.h"
#include "rpc/api/diff_call.h"
#include "rpc/channel/codec.h"
#include "strata/sources.h"

namespace strata::client {
namespace {

// Requests the pages of one diff.
class DiffPager {
 public:
  // `form` has all fields but the range.
  DiffPager(ReadCall call, KeyBounds keys, const rpc::DiffCall& form)
      : call_(std::move(call)), left_(std::move(keys)), form_(form) {}

  // The reply is valid until the next call. REQUIRES: !done()
  StatusOr<rpc::DiffReply> Next() {
    rpc::DiffCall request = form_;
    request.key = left_.range().key;
    request.range_end = left_.range().end;
    StatusOr<std::string> page = call_(rpc::kDiffMethod, request.Encode());
    const Revision older =
        form_.to > Revision() ? std::min(form_.from, form_.to) : form_.from;
    RETURN_IF_ERROR(WithGapHint(page.status(), call_, left_.range(), older,
                                form_.serializable));
    response_ = *std::move(page);
    ASSIGN_OR_RETURN(rpc::DiffReply reply, rpc::DiffReply::Decode(response_));
    form_.to = reply.to;
    done_ = reply.resume.empty();
    if (done_) return reply;
    if (reply.resume <= left_.begin) {
      return InternalError("the response of Diff does not advance");
    }
    left_.begin = reply.resume;
    return reply;
  }

  bool done() const { return done_; }
  const ReadCall& call() const { return call_; }
  const KeyBounds& left() const { return left_; }
  const rpc::DiffCall& form() const { return form_; }

 private:
  ReadCall call_;
  KeyBounds left_;
  rpc::DiffCall form_;
  std::string response_;
  bool done_ = false;
};

class CalledView : public ViewSource {
 public:
  CalledView(ReadCall call, bool serializable, Revision revision)
      : call_(std::move(call)),
        serializable_(serializable),
        revision_(revision) {}

  Revision revision() const override { return revision_; }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    return ReadPastRange(call_, request, serializable_);
  }
  // A Txn may have too many reads or bytes for the server, and cannot read kept
  // history. So a refused Txn is halved, down to a single Range.
  StatusOr<FoundRecords> ReadKeys(
      std::span<const std::string_view> keys) const override {
    FoundRecords found;
    for (size_t most = kReadsPerTxn; found.size() < keys.size();) {
      const auto rest = keys.subspan(found.size());
      most = std::min(most, rest.size());
      if (most == 1) {
        ASSIGN_OR_RETURN(found.emplace_back(), ReadKey(rest.front()));
        continue;
      }
      const Status read = AppendByTxn(rest.first(most), &found);
      // A smaller request would only wait for the cluster again.
      if (read.code() == Code::kDeadlineExceeded ||
          read.code() == Code::kCanceled || read.code() == Code::kUnavailable)
        return read;
      if (!read.ok()) most /= 2;
    }
    return found;
  }
  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override {
    return client::ReadDeadlines(call_, keys, revision_, serializable_);
  }

 private:
  static constexpr size_t kReadsPerTxn = 128;  // a server's default limit

  Status AppendByTxn(std::span<const std::string_view> keys,
                     FoundRecords* found) const {
    TxnRequest txn;
    for (const std::string_view key : keys) {
      txn.success.emplace_back(
          RangeRequest{.range = {.key = key}, .revision = revision_});
    }
    ASSIGN_OR_RETURN(std::string answer,
                     call_("/etcdserverpb.KV/Txn", Encode(txn, serializable_)));
    ASSIGN_OR_RETURN(TxnResult result, DecodeTxn(std::move(answer)));
    FoundRecords records;
    for (OpResult& response : result.responses) {
      if (auto* const range = std::get_if<RangeResult>(&response)) {
        ASSIGN_OR_RETURN(records.emplace_back(),
                         api::FirstRecord(std::move(*range)));
      }
    }
    if (records.size() != keys.size())
      return InternalError("the response of a Txn does not match its reads");
    found->append_range(std::views::as_rvalue(records));
    return Status::Ok();
  }

  const ReadCall call_;
  const bool serializable_;
  const Revision revision_;
};

// Reads a key of the range, which the user may read, to check `revision`.
StatusOr<ReadView> NewCalledView(const DiffPager& pages, Revision revision) {
  const bool serializable = pages.form().serializable;
  ASSIGN_OR_RETURN(const RangeResult probe,
                   CalledView(pages.call(), serializable, revision)
                       .Range({.range = {.key = pages.left().begin},
                               .revision = revision,
                               .count_only = true}));
  if (revision <= Revision()) revision = probe.revision;
  return ReadView(
      std::make_shared<CalledView>(pages.call(), serializable, revision));
}

class RemoteDiff : public DiffSource {
 public:
  explicit RemoteDiff(DiffPager pages) : pages_(std::move(pages)) {}

  // Reads the first keys, which also resolves to().
  Status Start() {
    ASSIGN_OR_RETURN(first_, Read());
    return Status::Ok();
  }
  Revision to() const { return to_; }

  StatusOr<std::vector<KeyDiff>> Read() override {
    if (!first_.empty()) return std::exchange(first_, {});
    std::vector<KeyDiff> keys;
    while (merged_ == nullptr && keys.empty() && !pages_.done()) {
      const StatusOr<rpc::DiffReply> page = pages_.Next();
      // In a mixed cluster this may happen at any page. And both values of a
      // key may be too large for a response, where one is not.
      if (page.status().code() == Code::kUnimplemented ||
          page.status().reason() == Reason::kResponseTooLarge) {
        RETURN_IF_ERROR(FallBack());
        break;
      }
      RETURN_IF_ERROR(page.status());
      to_ = page->to;
      RETURN_IF_ERROR(CheckPurges());
      for (const rpc::DiffReply::Row& row : page->rows) {
        ASSIGN_OR_RETURN(keys.emplace_back(),
                         api::DecodeKeyDiff(row.before, row.after));
      }
    }
    if (merged_ != nullptr) return merged_->Read();
    return keys;
  }

 private:
  Status CheckPurges() const {
    const rpc::DiffCall& form = pages_.form();
    if (across_purges_ || !api::IsFenced(form.from, to_)) return Status::Ok();
    ASSIGN_OR_RETURN(const Revision purged,
                     KnownPurgedRevision(pages_.call(), form.serializable));
    return api::CheckNoPurgeAfter(std::min(form.from, to_), purged);
  }

  Status FallBack() {
    const rpc::DiffCall& form = pages_.form();
    ASSIGN_OR_RETURN(const ReadView from, NewCalledView(pages_, form.from));
    ASSIGN_OR_RETURN(const ReadView to, NewCalledView(pages_, form.to));
    to_ = to.revision();
    RETURN_IF_ERROR(CheckPurges());
    merged_ = api::MergeViews(from, to,
                              {.begin = pages_.left().begin,
                               .end = pages_.left().end,
                               .rewritten = form.rewritten});
    return Status::Ok();
  }

  const bool across_purges_ = api::AcrossPurges::active();
  DiffPager pages_;
  Revision to_;
  std::vector<KeyDiff> first_;
  std::unique_ptr<DiffSource> merged_;
};

}  // namespace

DiffIterator Diff(ReadCall call, const DiffOptions& options,
                  bool serializable) {
  const Revision from = api::FromRevision(options);
  auto diff = std::make_unique<RemoteDiff>(
      DiffPager(std::move(call), KeyBounds::Of(options),
                {.from = from,
                 .to = std::max(options.to, Revision()),
                 .rewritten = options.rewritten,
                 .serializable = serializable}));
  if (Status started = diff->Start(); !started.ok()) {
    return DiffIterator(std::move(started));
  }
  const Revision to = diff->to();
  return {std::move(diff), from, to};
}

ReadView RemoteView(ReadCall call, bool serializable, Revision revision) {
  return ReadView(
      std::make_shared<CalledView>(std::move(call), serializable, revision));
}

}  // namespace strata::client
