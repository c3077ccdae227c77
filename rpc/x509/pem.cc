#include "rpc/x509/pem.h"

#include <algorithm>
#include <utility>

#include "base/base64.h"
#include "base/format.h"
#include "rpc/x509/chain.h"
#include "rpc/x509/identity.h"

namespace strata::rpc::x509 {
namespace {

constexpr std::string_view kDashes = "-----";
constexpr std::string_view kBegin = "-----BEGIN ";
constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
constexpr size_t kLabelBytesMax = 64;

struct Block {
  std::string label = {};  // "CERTIFICATE"
  bool encrypted = false;
  std::string der = {};
};

struct Blocks {
  std::vector<Block> all = {};
  std::string skipped = {};  // why the first damaged block was skipped
};

// `text` reaches from after kBegin to the next kBegin or the end of the file.
StatusOr<Block> ReadBlock(std::string_view text) {
  const size_t label_end = text.substr(0, kLabelBytesMax).find(kDashes);
  if (label_end == text.npos) {
    return InvalidArgumentError("has a malformed BEGIN line");
  }
  Block block = {.label = std::string(text.substr(0, label_end))};
  text.remove_prefix(label_end + kDashes.size());
  const size_t end = text.find(Format("-----END {}-----", block.label));
  if (end == text.npos) return InvalidArgumentError("has no matching END line");
  block.encrypted = block.label == "ENCRYPTED PRIVATE KEY";
  std::string base64;
  for (text = text.substr(0, end); !text.empty();) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.find(':') == line.npos) {
      base64 += line;
    } else if (line.starts_with("Proc-Type: 4,ENCRYPTED")) {
      block.encrypted = true;
    }
  }
  std::erase_if(base64, [](char c) { return c == ' ' || c == '\t'; });
  StatusOr<std::string> der = DecodeBase64(base64);
  if (!der.ok()) return InvalidArgumentError("is not valid base64");
  block.der = std::move(*der);
  return block;
}

// Whether a block may follow `before`. A block that is indented or commented
// out does not count, so that it is not trusted here and ignored by etcd.
bool MayPrecedeBlock(std::string_view before) {
  if (before.ends_with(kByteOrderMark)) {
    before.remove_suffix(kByteOrderMark.size());
  }
  if (before.empty() || before.ends_with('\n') || before.ends_with('\r')) {
    return true;
  }
  if (!before.ends_with(kDashes)) return false;
  before.remove_prefix(before.size() - std::min(before.size(), kLabelBytesMax));
  return before.substr(before.find_last_of("\r\n") + 1)
      .starts_with("-----END ");
}

Blocks ReadBlocks(std::string_view text) {
  Blocks blocks;
  for (size_t at = text.find(kBegin); at != text.npos;) {
    const std::string_view before = text.substr(0, at);
    const size_t start = at + kBegin.size();
    at = text.find(kBegin, start);
    StatusOr<Block> block =
        MayPrecedeBlock(before)
            ? ReadBlock(text.substr(start, at - start))
            : InvalidArgumentError("has spaces or text before -----BEGIN");
    if (block.ok()) {
      blocks.all.push_back(std::move(*block));
    } else if (blocks.skipped.empty()) {
      blocks.skipped = Format("the block at line {} {}",
                              std::ranges::count(before, '\n') + 1,
                              block.status().message());
    }
  }
  return blocks;
}

// Why a file lacks the wanted block. `tool` is the openssl command for it.
std::string WhyMissing(std::string_view text, const Blocks& blocks,
                       const std::string& tool) {
  if (!blocks.skipped.empty()) return blocks.skipped;
  if (!blocks.all.empty()) {
    std::vector<std::string> labels(blocks.all.size());
    std::ranges::transform(blocks.all, labels.begin(), &Block::label);
    return Format("the file contains only {}", ListNames(labels));
  }
  if (text.find_first_not_of(" \t\r\n") == text.npos) {
    return "the file is empty";
  }
  // DER begins with the tag of a sequence, and is not text.
  if (text.starts_with('\x30') && text.find_first_of("\x02\x06") != text.npos) {
    return Format(
        "the file is DER, not PEM; convert it with `openssl {} -inform der` (a "
        ".p12 or .pfx file with `openssl pkcs12 -nodes`)",
        tool);
  }
  if (text.find(std::string_view("B\0E\0G\0I\0N", 9)) != text.npos) {
    return "the file is in UTF-16; save it as UTF-8";
  }
  if (text.starts_with("LS0tLS1CRUdJTi")) {
    return "the file is base64-encoded PEM; decode it with `base64 -d`";
  }
  return "the file has no -----BEGIN line";
}

// Calls one of OpenSSL's d2i functions; null if it fails.
template <typename T>
T* Decode(T* (*decode)(T**, const unsigned char**, long),
          std::string_view der) {
  const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
  T* const object = decode(nullptr, &bytes, static_cast<long>(der.size()));
  ERR_clear_error();
  return object;
}

StatusOr<OwnedKey> ReadKey(const PemFile& file) {
  const Blocks blocks = ReadBlocks(file.content);
  for (const Block& block : blocks.all) {
    if (!block.label.ends_with("PRIVATE KEY")) continue;
    if (block.encrypted) {
      return InvalidArgumentError(
          Format("{}: the key is encrypted; decrypt it with `openssl pkey -in "
                 "{} -out NEW_FILE`",
                 file.path, file.path));
    }
    OwnedKey key(Decode(d2i_AutoPrivateKey, block.der));
    if (key != nullptr) return key;
    return InvalidArgumentError(
        Format("{}: tls: failed to parse private key: the {} block is not PKCS "
               "#1, PKCS #8 or SEC 1",
               file.path, ListNames({block.label})));
  }
  return InvalidArgumentError(
      Format("{}: tls: failed to find any PEM data in key input: {}", file.path,
             WhyMissing(file.content, blocks, "pkey")));
}

}  // namespace

StatusOr<Certificates> ReadCertificates(const PemFile& file) {
  const Blocks blocks = ReadBlocks(file.content);
  Certificates found;
  for (const Block& block : blocks.all) {
    if (block.label != "CERTIFICATE" && block.label != "X509 CERTIFICATE") {
      continue;
    }
    found.all.emplace_back(Decode(d2i_X509, block.der));
    if (found.all.back() != nullptr) continue;
    return InvalidArgumentError(Format(
        "{}: x509: malformed certificate: CERTIFICATE block {} is damaged",
        file.path, found.all.size()));
  }
  if (found.all.empty()) {
    return InvalidArgumentError(
        Format("{}: tls: failed to find any PEM data in certificate input: {}",
               file.path, WhyMissing(file.content, blocks, "x509")));
  }
  if (!blocks.skipped.empty()) {
    found.warning = Format("{}: {}, and is ignored", file.path, blocks.skipped);
  }
  return found;
}

StatusOr<KeyPair> ReadKeyPair(const PemFile& certificate, const PemFile& key) {
  KeyPair pair;
  ASSIGN_OR_RETURN(pair.chain, ReadCertificates(certificate));
  ASSIGN_OR_RETURN(pair.key, ReadKey(key));
  const std::vector<OwnedX509>& chain = pair.chain.all;
  const auto own = std::ranges::find_if(chain, [&](const OwnedX509& each) {
    return X509_check_private_key(each.get(), pair.key.get()) == 1;
  });
  ERR_clear_error();
  if (own == chain.begin()) {
    RETURN_IF_ERROR(CheckKeyType(own->get()).WithContext(certificate.path));
    return pair;
  }
  const std::string cause =
      own == chain.end() ? Format("{} is not the key of \"{}\"", key.path,
                                  SubjectOf(chain.front().get()))
                         : Format(
                               "the chain is in the wrong order; \"{}\", the "
                               "certificate for {}, must come first",
                               SubjectOf(own->get()), key.path);
  return InvalidArgumentError(
      Format("{}: tls: private key does not match public key: {}",
             certificate.path, cause));
}

StatusOr<OwnedCrl> ReadCrl(const PemFile& file) {
  const Blocks blocks = ReadBlocks(file.content);
  const auto block = std::ranges::find(blocks.all, "X509 CRL", &Block::label);
  const bool is_pem = block != blocks.all.end();
  OwnedCrl list(Decode(d2i_X509_CRL,
                       is_pem ? std::string_view(block->der) : file.content));
  if (list != nullptr) return list;
  return InvalidArgumentError(
      Format("{}: cannot load the certificate revocation list: {}", file.path,
             is_pem || file.content.starts_with('\x30')
                 ? "the content is not a valid CRL"
                 : WhyMissing(file.content, blocks, "crl")));
}

}  // namespace strata::rpc::x509
