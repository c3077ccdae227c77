#include "extras/proxy/cluster/cache_layer.h"

#include <functional>
#include <utility>

#include "base/format.h"
#include "rpc/api/method_table.h"

namespace strata::proxy {
namespace {

using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;

constexpr std::string_view kRange = "/etcdserverpb.KV/Range";

void ForgetWritten(const TxnRequest& request, AnswerCache* cache) {
  for (const auto* operations : {&request.success(), &request.failure()}) {
    for (const RequestOp& each : *operations) {
      if (each.has_request_put()) {
        cache->Changed({.key = each.request_put().key()});
      } else if (each.has_request_delete_range()) {
        cache->Changed({.key = each.request_delete_range().key(),
                        .end = each.request_delete_range().range_end()});
      } else if (each.has_request_txn()) {
        ForgetWritten(each.request_txn(), cache);
      }
    }
  }
}

// Returns the invalidation to run when the call ends. Even a failed call may
// have been applied.
std::function<void(AnswerCache*)> InvalidationFor(const rpc::MethodInfo& method,
                                                  const std::string& request) {
  if (method.Has(rpc::kIsPut)) {
    etcdserverpb::PutRequest put;
    if (put.ParseFromString(request)) {
      return [key = put.key()](AnswerCache* cache) {
        cache->Changed({.key = key});
      };
    }
  } else if (method.Has(rpc::kIsDelete)) {
    etcdserverpb::DeleteRangeRequest range;
    if (range.ParseFromString(request)) {
      return [range](AnswerCache* cache) {
        cache->Changed({.key = range.key(), .end = range.range_end()});
      };
    }
  } else if (method.Has(rpc::kIsTxn)) {
    TxnRequest txn;
    if (txn.ParseFromString(request)) {
      return [txn](AnswerCache* cache) { ForgetWritten(txn, cache); };
    }
  }
  return [](AnswerCache* cache) { cache->Clear(); };
}

class ClearingReader : public client::StreamReader {
 public:
  ClearingReader(AnswerCache* cache,
                 std::shared_ptr<client::StreamReader> reader)
      : cache_(cache), reader_(std::move(reader)) {}

  bool OnMessage(std::string_view bytes) override {
    cache_->Clear();
    return reader_->OnMessage(bytes);
  }
  void OnWritable() override { reader_->OnWritable(); }
  void OnEnd(const Status& status) override { reader_->OnEnd(status); }

 private:
  AnswerCache* const cache_;
  const std::shared_ptr<client::StreamReader> reader_;
};

}  // namespace

void CacheLayer::Call(std::string_view method, std::string request,
                      const client::CallSettings& settings, Done done) {
  if (method == kRange) {
    etcdserverpb::RangeRequest range;
    // A call that requires a leader must reach the cluster.
    if (range.ParseFromString(request) && range.serializable() &&
        !settings.needs_leader) {
      return Read(range, std::move(request), settings, done);
    }
  }
  const rpc::MethodInfo& info = rpc::DescribeMethod(method);
  if (info.Has(rpc::kKeepsCache)) {
    return below()->Call(method, std::move(request), settings, std::move(done));
  }
  auto forget = InvalidationFor(info, request);
  below()->Call(method, std::move(request), settings,
                [cache = cache_, forget = std::move(forget),
                 done = std::move(done)](StatusOr<std::string> answer) {
                  forget(cache);
                  done(std::move(answer));
                });
}

void CacheLayer::Read(const etcdserverpb::RangeRequest& request,
                      std::string bytes, const client::CallSettings& settings,
                      const Done& done) {
  // The length prefix separates the token from the request.
  std::string question =
      Format("{} {}{}", settings.token.size(), settings.token, bytes);
  if (const auto kept = cache_->Find(question, loop()->Now())) {
    return done(*kept);
  }
  const auto read = cache_->Begin(
      std::move(question), {.key = request.key(), .end = request.range_end()});
  below()->Call(kRange, std::move(bytes), settings,
                [this, read, done](StatusOr<std::string> answer) {
                  if (answer.ok()) cache_->Keep(read, *answer, loop()->Now());
                  done(std::move(answer));
                });
}

std::unique_ptr<client::Stream> CacheLayer::Open(
    std::string_view method, const client::CallSettings& settings,
    std::shared_ptr<client::StreamReader> reader) {
  if (!rpc::DescribeMethod(method).Has(rpc::kKeepsCache)) {
    reader = std::make_shared<ClearingReader>(cache_, std::move(reader));
  }
  return below()->Open(method, settings, std::move(reader));
}

}  // namespace strata::proxy
