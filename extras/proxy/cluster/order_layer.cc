#include "extras/proxy/cluster/order_layer.h"

#include <utility>

#include "base/wire.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/method_table.h"

namespace strata::proxy {
namespace {

// Reads the header, which is the first field of every KV response.
int64_t RevisionOf(std::string_view answer) {
  wire::Field field;
  wire::Reader fields(answer);
  if (!fields.Next(&field) || field.number != 1) return 0;
  etcdserverpb::ResponseHeader header;
  const bool parsed = header.ParseFromArray(
      field.bytes.data(), static_cast<int>(field.bytes.size()));
  return parsed ? header.revision() : 0;
}

}  // namespace

bool OrderLayer::See(const std::string& answer) {
  const int64_t revision = RevisionOf(answer);
  int64_t seen = seen_;
  while (revision > seen && !seen_.compare_exchange_weak(seen, revision)) {
  }
  return revision >= seen;
}

void OrderLayer::Call(std::string_view method, std::string request,
                      const client::CallSettings& settings, Done done) {
  if (!rpc::DescribeMethod(method).Has(rpc::kOrdered)) {
    return below()->Call(method, std::move(request), settings, std::move(done));
  }
  etcdserverpb::RangeRequest range;
  const bool serializable = method == "/etcdserverpb.KV/Range" &&
                            range.ParseFromString(request) &&
                            range.serializable();
  below()->Call(method, std::move(request), settings,
                [this, range = std::move(range), serializable, settings,
                 done = std::move(done)](StatusOr<std::string> answer) mutable {
                  if (!answer.ok() || See(*answer) || !serializable) {
                    return done(std::move(answer));
                  }
                  range.set_serializable(false);
                  below()->Call("/etcdserverpb.KV/Range",
                                range.SerializeAsString(), settings,
                                std::move(done));
                });
}

}  // namespace strata::proxy
