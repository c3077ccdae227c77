#include "cmd/ctl/output/formats.h"

namespace strata::ctl {
namespace {

// Prints the encoded responses. Some omit fields that the server sent, as in
// etcdctl, whose client has its own types for them.
class ProtobufOutput : public Output {
 public:
  explicit ProtobufOutput(const OutputOptions& options) : Output(options) {}

  Status Watch(const etcdserverpb::WatchResponse& answer) override {
    etcdserverpb::WatchResponse known = answer;
    known.clear_watch_id();
    known.clear_cancel_reason();
    known.clear_fragment();
    return Any(known);
  }
  Status Grant(const etcdserverpb::LeaseGrantResponse& answer) override {
    return Any(answer.header());
  }
  Status Revoke(int64_t /*lease*/,
                const etcdserverpb::LeaseRevokeResponse& /*answer*/) override {
    return Refuse("marshal unsupported for type clientv3.LeaseRevokeResponse");
  }
  Status KeepAlive(
      const etcdserverpb::LeaseKeepAliveResponse& answer) override {
    return Any(answer.header());
  }
  Status TimeToLive(const etcdserverpb::LeaseTimeToLiveResponse& answer,
                    bool /*keys*/) override {
    return Any(answer.header());
  }
  Status Leases(const etcdserverpb::LeaseLeasesResponse& answer) override {
    return Any(answer.header());
  }

 private:
  Status Any(const google::protobuf::Message& answer) override {
    out() << answer.SerializeAsString();
    return Status::Ok();
  }
};

}  // namespace

std::unique_ptr<Output> NewProtobufOutput(const OutputOptions& options) {
  return std::make_unique<ProtobufOutput>(options);
}

}  // namespace strata::ctl
