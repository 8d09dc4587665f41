// The routing tables and neighbour caches of each system.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parseRoutes } from '../../../../codec/system/network/routes.ts';

const test = suite('routes');
const OFFICE = { router: '192.168.1.254', routerMac: '3c:a6:2f:01:02:0b', isDefault: true };

test("Linux's default route with the lowest metric comes first, and an unresolved router has no address", () => {
  const routes = `Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
tun0\t00000000\t0100080A\t0003\t0\t0\t0\t00000080\t0\t0\t0
wlan0\t00000000\t0101A8C0\t0003\t0\t0\t600\t00000000\t0\t0\t0
eth0\t0001A8C0\t00000000\t0001\t0\t0\t100\t00FFFFFF\t0\t0\t0
eth0\t00000000\tFE01A8C0\t0003\t0\t0\t100\t00000000\t0\t0\t0
`;
  const any = '0'.repeat(32);
  const ipv6Routes = `${any} 00 ${any} 00 fe80${'0'.repeat(27)}1 00000001 00000001 00000000 00000003      br0\n`;
  const neighbours = `IP address       HW type     Flags       HW address            Mask     Device
192.168.1.1      0x1         0x0         00:00:00:00:00:00     *        wlan0
192.168.1.254    0x1         0x2         3c:a6:2f:01:02:0b     *        eth0
`;
  assert.equal(parseRoutes('linux', { routes, ipv6Routes, neighbours }), [
    { device: 'eth0', ...OFFICE },
    { device: 'wlan0', router: '192.168.1.1', routerMac: null, isDefault: true },
    { device: 'br0', router: null, routerMac: null, isDefault: true },
    { device: 'tun0', router: '10.8.0.1', routerMac: null, isDefault: false },
  ]);
});

test("macOS's router is found behind a VPN's default route", () => {
  const routes = `Routing tables

Internet:
Destination        Gateway            Flags               Netif Expire
default            link#22            UCSg                utun4
default            192.168.1.254      UGScIg                en0
127                127.0.0.1          UCS                   lo0
192.168.1.254      3c:a6:2f:1:2:b     UHLWIir               en0   1187
`;
  const neighbours = `? (192.168.1.7) at (incomplete) on en0 ifscope [ethernet]
? (192.168.1.254) at 3c:a6:2f:1:2:b on en0 ifscope [ethernet]
`;
  assert.equal(parseRoutes('macos', { routes, neighbours }), [{ device: 'en0', ...OFFICE }]);
});

test("Windows's tables are read in any language", () => {
  const routes = `Aktive Routen:\r
     Netzwerkziel    Netzwerkmaske          Gateway    Schnittstelle Metrik\r
          0.0.0.0          0.0.0.0   Auf Verbindung          10.8.0.5      0\r
          0.0.0.0          0.0.0.0    192.168.1.254      192.168.1.5     25\r
Ständige Routen:\r
          0.0.0.0          0.0.0.0    192.168.1.254  Standard\r
`;
  const neighbours = `Schnittstelle: 192.168.1.5 --- 0xb\r
  Internetadresse       Physische Adresse     Typ\r
  192.168.1.254         3c-a6-2f-01-02-0b     dynamisch\r
`;
  assert.equal(parseRoutes('windows', { routes, neighbours }), [{ device: '192.168.1.5', ...OFFICE }]);
});

test.run();
