"""stratautl db export and db import."""
import base64
import datetime
import itertools
import json
import pathlib
import subprocess
import tempfile
import unittest

from programs import STRATAD, STRATAUTL, run, start_member


def lines(*records: dict[str, str]) -> bytes:
    return "".join(json.dumps(record) + "\n" for record in records).encode()


def exported(store: pathlib.Path, *flags: str) -> list[dict[str, str]]:
    done = subprocess.run([STRATAUTL, "db", "export", store, *flags], capture_output=True, check=True)
    return [json.loads(line) for line in done.stdout.splitlines()]


def seconds(record: dict[str, str]) -> float:
    return datetime.datetime.fromisoformat(record["deadline"]).timestamp()


class RecordsTest(unittest.TestCase):
    def load(self, content: bytes, *flags: str, error: str = "") -> dict[str, object]:
        """Imports into a new self.store, and returns the summary."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.store = folder / "store"
        (folder / "in").write_bytes(content)
        done = run(STRATAUTL, "db", "import", folder / "in", self.store, "--create", "-w", "json", *flags)
        self.assertEqual(done.returncode, 1 if error else 0, done.stderr)
        self.assertIn(error, done.stderr)
        return json.loads(done.stdout)

    def stored(self, content: bytes, *flags: str) -> dict[str, str]:
        self.load(content, *flags)
        return {record["key"]: record["value"] for record in exported(self.store)}

    def test_any_bytes_and_deadlines_survive_a_pipe(self) -> None:
        every = base64.b64encode(bytes(range(256))).decode()
        records = [{"key_base64": every, "value": ""}, {"key": " a\n", "value_base64": every},
                   {"key": "large", "value": "x" * (2 << 20)}, {"key": "ü", "value": '"\\\r\n\u2028😀'}]
        expiring = {"key": "üü", "value": "v", "deadline": "2090-01-01T00:00:00+02:00"}
        summary = self.load(lines(*records, expiring, {"key": "old", "value": "", "deadline": "2001-01-01T00:00:00Z"}))
        self.assertEqual((summary["written"], summary["expired"], summary["keys_in_store"]), (5, 1, 5))
        copy = self.store.with_name("copy")
        subprocess.run(["sh", "-c", '"$0" db export "$1" | "$0" db import - "$2" --create', STRATAUTL, self.store,
                        copy], capture_output=True, check=True)
        *plain, last = exported(copy)
        self.assertEqual(plain, records)
        self.assertAlmostEqual(seconds(last), seconds(expiring), delta=60)
        self.assertEqual(exported(copy, "--prefix", " "), records[1:2])

    def test_a_running_member_is_exported_and_its_leased_keys_still_expire(self) -> None:
        member = start_member(STRATAD, "3.5")
        self.addCleanup(member.close)
        member.put("k", "old")
        member.must("put", "k", "new", "--lease", member.must("lease", "grant", "3600").split()[1])
        record, = exported(member.data_dir)
        self.assertEqual(record["value"], "new")
        self.assertAlmostEqual(seconds(record), datetime.datetime.now().timestamp() + 3600, delta=60)

    def test_csv_as_people_save_it(self) -> None:
        for content in (b'key,value\n007," a,""b""\r\nc"\n2,\n', b'Value;ID;\r" a,""b""\r\nc";007;\r;;\r;2;',
                        'sep=|\nkey | value\n007 | " a,""b""\r\nc"\n\n2 | \n'.encode("utf-16")):
            self.assertEqual(self.stored(content), {"007": ' a,"b"\r\nc', "2": ""})
        self.assertEqual(self.stored(b"a| 1,2,3 \n", "--columns=key,value", "--key-prefix=p/"), {"p/a": " 1,2,3 "})
        self.assertEqual(self.stored(b"id,deadline\n1,soon\n"), {"1": '{"id":"1","deadline":"soon"}'})
        # Surrogate pairs at both alignments to the end of a read.
        value = "😀" * 20_000 + "x" + "😀" * 20_000
        for encoding in "utf-16-le", "utf-16-be", "utf-32":
            self.assertEqual(self.stored(f"key,value\nk,{value}".encode(encoding)), {"k": value})

    def test_json_is_stored_as_it_is_spelled(self) -> None:
        line = '{"id": 123456789012345678901, "a": {"b": [1.10, NaN, "}\\","]}, "c": -Infinity}'
        self.assertEqual(self.stored(line.encode()), {"123456789012345678901": line})
        self.assertEqual(self.stored(line.encode(), "--key-field=c", "--value-field=a"),
                         {"-Infinity": '{"b": [1.10, NaN, "}\\","]}'})

    def test_a_bad_line_is_named_and_all_before_it_are_written(self) -> None:
        good = lines(*({"key": f"k{number}", "value": "v"} for number in range(1500)))
        for bad, error in ((b'{"key":', "not a JSON object"), (b'{"key":"","value":""}', "the key is empty"),
                           (b'{"key":"a"}', 'the field "value" is missing'),
                           (b'{"key":"a","value":"","ttl":5}', 'the field "ttl" would be lost'),
                           (b'{"key":"a","value_base64":"?"}', 'the field "value_base64" is not base64'),
                           (b'{"key":"a","value":"","deadline":"01/02/2090"}', 'the deadline "01/02/2090"'),
                           (lines({"key": "a", "value": "v" * 5000}), 'the record "a" has'),
                           (b"x" * (2 << 20), "it is longer than")):
            summary = self.load(good + bad + b'\n{"key":"z","value":""}', "--max-request-bytes=4kB",
                                error=f"line 1501: {error}")
            self.assertEqual((summary["written"], summary["keys_in_store"]), (1500, 1500))

    def test_csv_that_could_be_misread_is_refused(self) -> None:
        for content, error in ((b"a,1\nb,2\n", "--columns"), (b"a,1\n", "--columns"),
                               (b'# note\n{"key":"a","value":"b"}', "line 1: not a JSON object"),
                               (b"key,value,unit\na,1,m\n", '"unit" would be lost'),
                               (b'key,value\r\na,"1\r\n2"\r\nb\r\n', "line 4: there is 1 field"),
                               (b'key,value\na,"1\nb,2\n', "line 2: a quote is not closed"),
                               (b'key,value\na,"1"2\n', "follows a closing quote"),
                               (b"key,value\na,1\nkey,value\n", "line 3: this row repeats the header"),
                               (b"key,a,a\n", "twice"), (b"key,value\na,\xe9\n", "line 2: not UTF-8")):
            self.load(content, error=error)

    def test_other_exports_are_refused_until_their_form_is_named(self) -> None:
        consul = json.dumps([{"key": "a", "flags": 0, "value": "Ygk="}], indent="\t").encode()
        for content, advice, *more in (
                (consul, "--value-encoding base64", "--value-field=value"),
                (b'{"key":"YQ==","mod_revision":2,"value":"Ygk="}', "--key-encoding base64", "--value-field=value",
                 "--value-encoding=base64"),
                (b"key,value\na,\\x6209\n", "--value-encoding hex"),
                (b"key,value\na,X'6209'\n", "--value-encoding hex"),
                (b"key\tvalue\na\tb\\t\nc\t\\N\n", "--value-encoding escaped", "--null=skip"),
                (lines({"key": "c"}, {"key": "a", "value": "b\t"}), "--null skip")):
            self.load(content, *more, error=advice)
            self.assertEqual(self.stored(content, *more, *advice.split()), {"a": "b\t"})
        self.load(b'{"key":"a","value":null}', error="is null")
        self.assertEqual(self.stored(b'{"key":"a","value":null}', "--null=text"), {"a": "null"})
        self.load(lines({"id": "1", "value": ""}, {"id": "2", "key": "a"}), error="line 2: this record has a field")

    def test_the_dialects_of_databases(self) -> None:
        escaped = "--columns=key,value", "--value-encoding=escaped"
        self.assertEqual(self.stored(b'a, b\t"open\nc\t""\nd\t1\\\n2\\\t\ne\t\\\\\n\\.\n', *escaped),
                         {"a, b": '"open', "c": '""', "d": "1\n2\t", "e": "\\"})
        self.assertEqual(self.stored(b'"a","\\"\\xc3\\xa9\\""\n', *escaped), {"a": '"é"'})
        whole = b"id\tname\tnote\n1\ta\\nb\t\\N\n"
        self.load(whole, error="--value-encoding escaped")
        self.assertEqual(json.loads(self.stored(whole, escaped[1])["1"]), {"id": "1", "name": "a\nb", "note": None})
        self.assertEqual(self.stored(b'key,value\na,\nb,""\nc,"\\N"\n', "--null=skip"), {"b": "", "c": "\\N"})
        self.load(b"key\tvalue\na\tNULL\n", error="is null")
        self.assertEqual(list(self.stored(lines({"id": {"$oid": "65"}}, {"id": {"S": "a"}}))), ["65", "a"])

    def test_a_doubtful_reading_is_named(self) -> None:
        self.stored(b"key,value\n")
        file = self.store.with_suffix(".csv")
        for content, warning in ((b"user|1,ann\n", "fits too"), (b'a\t"b"\n', "read as in CSV"), (b"'a',1\n", "SQL"),
                                 (b"a,\\xc3\\xa9\n", "Redis"), (b"a,base64:type15:AP8=\n", "base64"), (b"a,b\n", "^$")):
            file.write_bytes(content)
            self.assertRegex(run(STRATAUTL, "db", "import", file, self.store, "--columns=key,value").stderr, warning)

    def test_its_own_outputs_are_read_or_refused(self) -> None:
        self.assertEqual(self.stored(lines({"key": "\\x00", "value": "\\N"})), {"\\x00": "\\N"})
        store = self.store
        for command, error in (("history -p", "db export --history"), ("diff --since=1", "db export --history"),
                               ("export --history", "pass --history"), ("keys", "base64"), ("get \\x00", "base64")):
            output = run(STRATAUTL, "db", *command.split(), "-w", "json", "--data-dir", store).stdout
            self.assertEqual(self.load(output.encode(), error=error)["written"], 0)

    def test_json_strings_are_read_as_python_reads_them(self) -> None:
        parts = '"', "\\", "\n", "\t", "n", "é", "/", ""
        values = {str(i): "".join(three) for i, three in enumerate(itertools.product(parts, repeat=3))}
        for only_ascii in False, True:
            text = json.dumps([{"key": key, "value": value} for key, value in values.items()], ensure_ascii=only_ascii)
            self.assertEqual(self.stored(text.encode()), values)
        for bad in b"\\q", b"\t", b"\xe9", b"\xed\xa0\x80", b"\\ud800", b"\\":
            self.load(b'{"key":"a","value":"%s"}' % bad, error="line 1: not")

    def test_arrays_keep_their_numbers(self) -> None:
        array = b'[{"id":12345678901234567,"value":"}\\""},\n {"id": 2,\r\n"value": [{}]}]\n[]'
        self.assertEqual(self.stored(array), {"12345678901234567": '}"', "2": "[{}]"})
        for end, error in (-4, "line 3: the array is not closed"), (-5, "line 2: an object"):
            self.load(array[:end], error=error)
        self.load(b"[1]", error="not an array of JSON objects")


if __name__ == "__main__":
    unittest.main()
