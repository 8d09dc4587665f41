// The parsers of what a bucket sends.
import { ContentCipher, decodeTrailer, ObjectNames, openOwner, sealOwner } from '../../daemon/bucket/objects/format.ts';
import { decodeHead, encodeHead } from '../../daemon/bucket/objects/part-format.ts';
import { readListing, responseError } from '../../daemon/bucket/objects/s3-responses.ts';
import { sampleOf } from '../daemon/bucket/objects/contents.ts';
import { isDeclared, type Target } from './target.ts';

const KEY = Buffer.alloc(32, 1);
const DIRECTORY = '0'.repeat(32);
const { bytes: PLAIN, content, trailer } = sampleOf(Buffer.from('hello'));
const names = new ObjectNames(KEY, DIRECTORY);
const cipher = new ContentCipher(KEY, DIRECTORY, content.hash);

const PLACE = { family: '1'.repeat(32), isCoarse: false, salt: '2'.repeat(16) };
const PART = { name: `p-${PLACE.salt}-${'3'.repeat(32)}`, size: PLAIN.length, objectSize: 4_096 };

const LISTING = `<?xml version="1.0"?><ListBucketResult xmlns="urn:s3"><IsTruncated>true</IsTruncated>
<NextContinuationToken>a&amp;b</NextContinuationToken><CommonPrefixes><Prefix>a/</Prefix></CommonPrefixes>
<Contents><Key>a/b</Key><Size>12</Size><LastModified>2027-01-04T01:00:00.000Z</LastModified></Contents>
</ListBucketResult>`;
const ERROR = '<Error><Code>AuthorizationHeaderMalformed</Code><Message>no</Message><Region>eu-1</Region></Error>';
const TRAILER = '{"group":"a","group_created_at":1,"path":"b","mtime_ms":2,"executable":true,"version_at":3}\nMTMF';

function target(name: string, seed: string | Buffer, run: (bytes: Buffer) => unknown): Target {
  return {
    name: `bucket ${name}`,
    seed: () => Uint8Array.from(Buffer.from(seed)),
    run: (bytes) => void run(Buffer.from(bytes)),
    allows: isDeclared,
  };
}

export const BUCKET_TARGETS: readonly Target[] = [
  target('listing', LISTING, readListing),
  target('error', ERROR, (body) =>
    responseError({ status: 400, headers: {}, body }, { host: 'h', bucket: 'b', region: 'r', action: 'a' }),
  ),
  target('key', `${names.prefixOf(content)}0`, (bytes) => names.parse(bytes.toString())),
  target('segments', cipher.sealObject(PLAIN, 0, null), (bytes) => cipher.openSegments(bytes, 0, PLAIN.length)),
  target('sealed trailer', cipher.sealObject(Buffer.alloc(0), 0, trailer), (bytes) => cipher.openTrailer(bytes)),
  target('trailer', TRAILER, decodeTrailer),
  target('head', encodeHead({ trailer, ...PLACE, parts: [PART] }), (bytes) => decodeHead(content, bytes)),
  target('owner', sealOwner(KEY, { fingerprint: 'f', token: 't' }), (bytes) => openOwner(KEY, bytes)),
];
