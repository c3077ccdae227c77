#include "extras/readable/object.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

#include "base/wire.h"
#include "extras/readable/intent.h"
#include "extras/readable/object_change.h"
#include "extras/readable/object_selector.h"
#include "extras/readable/patch.h"
#include "extras/readable/yaml.h"

namespace strata::readable {
namespace {

using testing::HasSubstr;

std::string Tagged(uint32_t number, std::string_view bytes) {
  std::string field;
  wire::AppendBytes(&field, number, bytes);
  return field;
}

std::string Stored(std::string_view kind, const std::string& metadata,
                   const std::string& rest) {
  return std::string("k8s\0", 4)
      .append(Tagged(1, Tagged(1, "v1").append(Tagged(2, kind))))
      .append(Tagged(2, Tagged(1, metadata) + rest));
}

std::string Custom(const std::string& metadata, const std::string& rest = "") {
  return R"({"apiVersion":"v1","kind":"K","metadata":{)" + metadata + "}" +
         rest + "}";
}

std::string ContentOf(const std::filesystem::path& path) {
  std::ostringstream content;
  content << std::ifstream(path).rdbuf();
  return content.str();
}

// Kubernetes' own samples set every field of every kind.
TEST(ObjectTest, EveryKindReadsAsItsYaml) {
  ASSERT_NE(GeneratedSchema(), "") << "run tools/kubernetes_types";
  int compared = 0;
  for (const auto& file : std::filesystem::directory_iterator(
           "tools/third_party/kubernetes/k8s.io/api/testdata/HEAD")) {
    std::filesystem::path path = file.path();
    const std::string yaml = path.extension() == ".yaml" ? ContentOf(path) : "";
    if (yaml.find("\n  managedFields:") == std::string::npos) continue;
    EXPECT_EQ(Patch(yaml, Render(ContentOf(path.replace_extension("pb")),
                                 {.managed_fields = true, .secrets = true})
                              .text),
              "Same value\n")
        << path;
    ++compared;
  }
  EXPECT_GT(compared, 120);
}

TEST(ObjectTest, UnknownFieldsAppearByNumber) {
  const std::string rest =
      Tagged(90, Tagged(1, "a").append(Tagged(1, "\xff")).append("\x10\x03"));
  const std::string numbered =
      "\"90\":\n  \"1\":\n  - a\n  - /w==\n  \"2\": 3\napiVersion: v1\nkind: ";
  for (const char* kind : {"Pod", "Future"}) {
    EXPECT_EQ(Render(Stored(kind, Tagged(1, "web"), rest)).text,
              numbered + kind + "\nmetadata:\n  name: web\n");
  }
}

TEST(ObjectTest, SecretsAreHiddenWithAndWithoutDescriptors) {
  const auto secret = [](std::string_view password) {
    const std::string entry = Tagged(1, "key").append(Tagged(2, password));
    return Stored("Secret", Tagged(12, entry), Tagged(2, entry));
  };
  EXPECT_EQ(Patch(secret("old"), secret("new")),
            "@@ -1,7 +1,7 @@\n apiVersion: v1\n data:\n"
            "-  key: (hidden)\n+  key: (hidden, changed)\n"
            " kind: Secret\n metadata:\n   annotations:\n"
            "-    key: (hidden)\n+    key: (hidden, changed)\n");
  EXPECT_THAT(Patch("text", secret("new")), HasSubstr("+  key: (hidden)\n"));
  EXPECT_THAT(Render(secret("new"), {.secrets = true}).text,
              HasSubstr("key: bmV3\n"));
  Tree numbered = DecodeObject(secret("new"), Schema("")).value();
  HideSecretValues(Tree(), &numbered);
  EXPECT_EQ(YamlText(numbered),
            "\"2\":\n  \"1\": (hidden)\n  \"2\": (hidden)\n"
            "apiVersion: v1\nkind: Secret\n"
            "metadata:\n  annotations:\n    key: (hidden)\n");
}

TEST(ObjectTest, ABrokenSecretIsHiddenToo) {
  const std::string start = R"({"apiVersion":"v1","kind":"Secret","data":")";
  EXPECT_THAT(
      Patch(start + "old", start + "new"),
      testing::EndsWith("-46 bytes that may be a Secret: (hidden)\n"
                        "+46 bytes that may be a Secret: (hidden, changed)\n"));
  EXPECT_TRUE(IsSecretValue(start));
  EXPECT_EQ(Render(start, {.secrets = true}).text, start);
}

TEST(ObjectTest, CustomResourcesReadAsYaml) {
  const std::string yaml =
      "apiVersion: v1\nkind: K\nmetadata: {}\ns:\n- -2\n- 1.5\n- true\n";
  EXPECT_EQ(
      Render(Custom(R"("managedFields":[{}])", R"(,"s":[-2,1.5,true])")).text,
      yaml);
  // The capitals J, B, D, A and H begin byte strings.
  std::string cbor = "\xd9\xd9\xf7\xa4JapiVersionBv1DkindAKHmetadata\xa0";
  cbor.append("As\x83\x21\xf9\x3e\x00\xf5", 8);
  EXPECT_EQ(Render(cbor).text, yaml);
  cbor.pop_back();
  EXPECT_EQ(Render(cbor).form, Rendered::Form::kBinary);
}

TEST(ObjectTest, DeepNestingIsRefused) {
  const std::string deep = std::string(100000, '[').append(100000, ']');
  EXPECT_FALSE(DecodeObject(Custom("", ",\"s\":" + deep)));
  EXPECT_FALSE(
      DecodeObject(Stored("Pod", Tagged(17, Tagged(7, Tagged(1, deep))), "")));
  EXPECT_FALSE(
      DecodeObject(std::string("\xd9\xd9\xf7").append(100000, '\x81')));
  std::string nested;
  for (int i = 0; i < 1000; ++i) nested = Tagged(90, nested);
  EXPECT_FALSE(DecodeObject(Stored("Pod", "", nested)));
}

TEST(ObjectChangeTest, NamesOnlyTheManagerThatWrote) {
  const auto managed = [](const std::string& entries) {
    return Custom("\"managedFields\":[" + entries + "]");
  };
  const std::string created =
      managed(R"({"manager":"a","time":"1","fieldsV1":{"f:x":{}}})");
  const std::string edited =
      managed(R"({"manager":"a","time":"1"},{"manager":"b","time":"2"})");
  const std::string scaled =
      managed(R"({"manager":"c"},{"manager":"a","time":"1"})");
  EXPECT_EQ(CompareObjects({}, created).manager, "a");
  EXPECT_EQ(CompareObjects(created, edited).manager, "b");
  EXPECT_EQ(CompareObjects(created, scaled).manager, "c");
  EXPECT_EQ(CompareObjects(edited, edited).manager, "");
  EXPECT_EQ(CompareObjects(edited, {}).manager, "");
  // Undos.
  EXPECT_EQ(CompareObjects(edited, created).manager, "");
  EXPECT_EQ(CompareObjects({}, edited).manager, "");
}

TEST(ObjectChangeTest, TellsStatusFromEdits) {
  const std::string status = R"(,"status":1)";
  EXPECT_TRUE(CompareObjects(Custom(""), Custom("", status)).status_only);
  EXPECT_FALSE(
      CompareObjects(Custom(""), Custom(R"("labels":1)", status)).status_only);
  EXPECT_FALSE(CompareObjects("k8s:enc:a", "k8s:enc:b").status_only);
}

// The unknown field 90 is in each message that has to be taken apart.
TEST(IntentTest, ASpliceKeepsTheBytesOfBothSides) {
  const auto pod = [](const char* intent, const char* rest,
                      const char* generation) {
    return Stored("Pod",
                  generation +
                      Tagged(11, Tagged(1, "a").append(Tagged(2, intent))) +
                      Tagged(90, rest),
                  Tagged(2, Tagged(3, intent)
                                .append(Tagged(10, rest))
                                .append(Tagged(90, intent)))
                      .append(Tagged(3, Tagged(90, rest))));
  };
  const std::string past = pod("old", "old", "\x38\x01"),
                    now = pod("new", "new", "\x38\x07");
  const Tree old = DecodeStored(past), current = DecodeStored(now);
  EXPECT_EQ(EncodeObject(RestoreIntent(old, current),
                         {{now, &current}, {past, &old}}),
            pod("old", "new", "\x38\x08"));
  Tree invented = current;
  invented["spec"]["90"] = "neither";
  EXPECT_EQ(EncodeObject(invented, {{now, &current}}), std::nullopt);
}

TEST(IntentTest, EveryKindGetsItsIntentBack) {
  int restored = 0;
  for (const auto& file : std::filesystem::directory_iterator(
           "tools/third_party/kubernetes/k8s.io/api/testdata/HEAD")) {
    const std::string past = ContentOf(file.path());
    const Tree old = DecodeStored(past);
    if (!MemberOf(old, "metadata").contains("managedFields")) continue;
    // Each string of a sample ends like this.
    std::string now = past;
    for (size_t at = 0; (at = now.find("Value", at)) != std::string::npos;)
      now[at] = 'W';
    const Tree current = DecodeStored(now);
    const Tree result =
        DecodeStored(EncodeObject(RestoreIntent(old, current),
                                  {{now, &current}, {past, &old}})
                         .value_or(""));
    if (result.is_null()) {
      EXPECT_EQ(TextOf(old, "kind"),
                "PersistentVolume");  // its source is immutable
      continue;
    }
    EXPECT_TRUE(HasSameIntent(old, result) && !HasSameIntent(current, result))
        << file.path();
    EXPECT_EQ(MemberOf(result, "status"), MemberOf(current, "status"));
    EXPECT_EQ(UidOf(result), "uidWalue");
    ++restored;
  }
  EXPECT_GT(restored, 120);
}

TEST(IntentTest, AnAutoscalersReplicasStayAndANewTemplateGetsANewNumber) {
  const Tree past =
      DecodeStored(Custom("", R"(,"spec":{"replicas":1,"template":1})"));
  const Tree now = DecodeStored(Custom(
      R"("annotations":{"deprecated.daemonset.template.generation":"4"},)"
      R"("managedFields":[{"manager":"kube-controller-manager",)"
      R"("fieldsV1":{"f:spec":{"f:replicas":{}}}}])",
      R"(,"spec":{"replicas":9,"template":2})"));
  const Tree restored = RestoreIntent(past, now);
  EXPECT_EQ(restored["spec"].dump(), R"({"replicas":9,"template":1})");
  EXPECT_EQ(restored["metadata"]["annotations"].front(), "5");
}

TEST(ObjectSelectorTest, TakesTheNamesOfKubectl) {
  const auto selected = [](std::string_view object) {
    const auto selector = ObjectSelector::Parse("r", "shop", object);
    if (!selector.ok()) return std::string("error");
    std::string marks;
    for (const char* key :
         {"/r/deployments/shop/web", "/r/deployments/shop/web2",
          "/r/deployments/shop2/web", "/r/services/specs/shop/web",
          "/r/a.io/policies/shop/web", "/r/namespaces/shop",
          "/r/minions/shop"}) {
      marks += selector->Contains(key) ? 'x' : '-';
    }
    return marks;
  };
  EXPECT_EQ(selected(""), "xx-xxx-");
  EXPECT_EQ(selected("deploy"), "xx-----");
  EXPECT_EQ(selected("Deployment.apps/web"), "x------");
  EXPECT_EQ(selected("deployments.v1.apps/web"), "x------");
  EXPECT_EQ(selected("services.v1./web"), "---x---");
  EXPECT_EQ(selected("policies.v2beta1.a.io"), "----x--");
  EXPECT_EQ(selected("policies.vpc.a.io"), "-------");
  EXPECT_EQ(selected("svc/web"), "---x---");
  EXPECT_EQ(selected("policy/web"), "----x--");
  EXPECT_EQ(selected("policies.b.io"), "-------");
  EXPECT_EQ(selected("node/shop"), "------x");
  EXPECT_EQ(selected("/r/pods"), "error");
}

}  // namespace
}  // namespace strata::readable
