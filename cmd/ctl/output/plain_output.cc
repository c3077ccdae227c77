#include "cmd/ctl/output/formats.h"
#include "cmd/ctl/output/message_json.h"

namespace strata::ctl {
namespace {

class PlainOutput : public Output {
 public:
  explicit PlainOutput(const OutputOptions& options) : Output(options) {}

  void Say(std::string_view line) override {
    Print([&](JsonWriter* json, MessageJson* /*messages*/) {
      json->Name("message").Add(line);
    });
  }
  Status Health(const std::vector<EndpointHealth>& endpoints) override {
    for (const EndpointHealth& one : endpoints) {
      Print([&](JsonWriter* json, MessageJson* /*messages*/) {
        json->Name("endpoint").Add(one.endpoint);
        json->Name("health").Add(one.health);
        json->Name("took").Add(one.took);
        json->Name("error").Add(one.error);
      });
    }
    return Status::Ok();
  }
  Status Statuses(const std::vector<EndpointStatus>& endpoints) override {
    for (const auto& [endpoint, status] : endpoints) {
      PrintOf("endpoint", endpoint, status);
    }
    return Status::Ok();
  }
  Status HashKv(const std::vector<EndpointHashKv>& endpoints) override {
    for (const auto& [endpoint, hash] : endpoints) {
      PrintOf("endpoint", endpoint, hash);
    }
    return Status::Ok();
  }
  // These responses do not contain the name that they refer to.
  Status RoleGet(std::string_view role,
                 const etcdserverpb::AuthRoleGetResponse& answer) override {
    PrintOf("role", role, answer);
    return Status::Ok();
  }
  Status UserGet(std::string_view user,
                 const etcdserverpb::AuthUserGetResponse& answer) override {
    PrintOf("user", user, answer);
    return Status::Ok();
  }

 private:
  Status Any(const google::protobuf::Message& answer) override {
    Print([&](JsonWriter* /*json*/, MessageJson* messages) {
      messages->AddFields(answer);
    });
    return Status::Ok();
  }

  void PrintOf(std::string_view what, std::string_view name,
               const google::protobuf::Message& answer) {
    Print([&](JsonWriter* json, MessageJson* messages) {
      json->Name(what).Add(name);
      messages->AddFields(answer);
    });
  }

  // A line with one object.
  template <typename AddFields>
  void Print(AddFields add_fields) {
    JsonWriter json(JsonWriter::Escape::kNeeded);
    MessageJson messages(MessageJson::Style::kPlain, options().release, &json);
    json.Begin('{');
    add_fields(&json, &messages);
    json.End('}');
    out() << json.Take() << "\n";
  }
};

}  // namespace

std::unique_ptr<Output> NewPlainOutput(const OutputOptions& options) {
  return std::make_unique<PlainOutput>(options);
}

}  // namespace strata::ctl
