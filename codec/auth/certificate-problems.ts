// Why browsers would refuse a server's certificate, whoever has signed it.
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';

/** Reports whether the certificate is valid for the host. Like browsers, it ignores the subject's common name. */
export function isForHost(certificate: X509Certificate, host: string): boolean {
  return (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host, { subject: 'never' })) !== undefined;
}

/** Checks the certificate's host and validity period. @returns phrases such as `is not for files.example.org`. */
export function certificateProblems(certificate: X509Certificate, host: string, nowMs: number): string[] {
  const { validFromDate: from, validToDate: to } = certificate;
  const dayOf = (date: Date) => date.toISOString().slice(0, 10);
  return [
    ...(isForHost(certificate, host) ? [] : [`is not for ${host}`]),
    ...(nowMs < from.getTime() ? [`is not valid before ${dayOf(from)}`] : []),
    ...(nowMs > to.getTime() ? [`expired on ${dayOf(to)}`] : []),
  ];
}
