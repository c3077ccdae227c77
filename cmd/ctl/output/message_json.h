#pragma once

#include "base/json/writer.h"
#include "cmd/ctl/output/output.h"

namespace strata::ctl {

// Messages as JSON objects, with the API's names.
class MessageJson {
 public:
  enum class Style {
    // As etcdctl: bytes in base64, numbers for ids and enumerations, no field
    // that is 0 or empty.
    kEtcdctl,
    // Format::kPlain: all fields, except missing messages and IDs.
    kPlain,
  };
  // Fields that the release does not know are left out of etcdctl's style.
  // `writer` is borrowed.
  MessageJson(Style style, Release release, JsonWriter* writer)
      : style_(style), release_(release), writer_(*writer) {}

  void Add(const google::protobuf::Message& message);
  // Adds only its fields, to the object that is open.
  void AddFields(const google::protobuf::Message& message);

 private:
  using Message = google::protobuf::Message;
  using Field = google::protobuf::FieldDescriptor;

  bool IsShown(const Message& message, const Field& field) const;
  void AddOneof(const Message& message, const Field& field);
  // The one at `index` of a repeated field; -1: the field is not repeated.
  void AddValue(const Message& message, const Field& field, int index);
  void AddEnum(const Field& field, int number);
  void AddBytes(const std::string& bytes);

  const Style style_;
  const Release release_;
  JsonWriter& writer_;
};

}  // namespace strata::ctl
